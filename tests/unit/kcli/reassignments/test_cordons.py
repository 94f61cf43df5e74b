"""Cordons that a drain sets, on clusters that are old or slow."""

from pathlib import Path

import pytest

from kcli.client.model import ConfigEntry
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, World

CLUSTER = "broker 1 2\ntopic orders 2:2:2\nsteps 1"
DRAIN = "kcli reassign drain 2 --yes --interval 1"


class LateController(World):
    """A cluster whose controller has not yet seen a cordon lifted, and so rejects `rejections_left` reassignments."""

    rejections_left = 0

    def alter_partition_reassignments(self, targets, *, allow_factor_change=True):
        if not self.rejections_left:
            return super().alter_partition_reassignments(targets, allow_factor_change=allow_factor_change)
        self.rejections_left -= 1
        message = "The manual partition assignment includes broker 2, but all its log directories are cordoned."
        return dict.fromkeys(targets, BrokerError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message))


def test_a_rollback_waits_until_the_controller_knows_that_the_cordon_is_lifted(tmp_path: Path) -> None:
    script, world = Script(tmp_path), LateController()
    script.world = world
    script(f"{CLUSTER}\n{DRAIN}")
    world.rejections_left = 2
    assert "exit" not in script("kcli reassign rollback --interval 1")
    assert (world.topics["orders"].partitions[0].replicas, world.configs["2"]) == ((2,), {})


def test_a_cluster_before_kafka_4_3_is_drained_without_a_cordon(tmp_path: Path) -> None:
    script = Script(tmp_path)
    features = script.world.features
    features["metadata.version"] = features["metadata.version"]._replace(level=29)
    assert "cordon" not in script(f"{CLUSTER}\n{DRAIN}").lower()
    assert script.world.topics["orders"].partitions[0].replicas == (1,)


@pytest.mark.parametrize(("config", "is_kept"), [("log.retention.ms", False), ("min.insync.replicas", True)])
def test_a_cluster_wide_config_keeps_a_directory_from_being_cordoned(config, is_kept, tmp_path: Path) -> None:
    class WithDefault(World):
        def _of_broker(self, name):
            return (*super()._of_broker(name), ConfigEntry(config, "1", "DYNAMIC_DEFAULT_BROKER_CONFIG"))

    script = Script(tmp_path)
    script.world = WithDefault()
    assert "exit" not in script("broker 1\ndirs 1 /a /b\nkcli reassign drain 1:/b --yes --interval 1")
    assert script.world.configs.get("1", {}) == ({"cordoned.log.dirs": "/b"} if is_kept else {})


def test_an_unfinished_drain_leaves_no_cordon_on_a_broker_with_dynamic_configs(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script("broker 1\ndirs 1 /a /b\ntopic orders 1:1:1\nset 1 log.retention.ms=-1\nrefuse 31 alter_replica_log_dirs")
    assert script("kcli reassign drain 1:/a --yes --interval 1").endswith("exit 1")
    assert "incremental_alter_configs" not in script.world.requests


def test_a_finished_drain_lifts_an_earlier_cordon_on_a_broker_with_dynamic_configs(tmp_path: Path) -> None:
    script = Script(tmp_path)
    script("broker 1\ndirs 1 /a /b\ntopic orders 1:1:1\nset 1 log.retention.ms=-1\nset 1 cordoned.log.dirs=/a\nsettle")
    assert "exit" not in script("kcli reassign drain 1:/a --yes --interval 1")
    assert script.world.configs["1"] == {"log.retention.ms": "-1"}


def test_a_whole_broker_is_cordoned_although_it_has_dynamic_configs(tmp_path: Path) -> None:
    script = Script(tmp_path)
    assert "exit" not in script(f"{CLUSTER}\nset 2 log.retention.ms=-1\n{DRAIN}")
    assert script.world.configs["2"] == {"log.retention.ms": "-1", "cordoned.log.dirs": "*"}
