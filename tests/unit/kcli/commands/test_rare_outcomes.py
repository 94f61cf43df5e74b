"""The effects and exit codes of commands in situations that are rare on a healthy cluster."""

import json
import shutil
import struct
from importlib.util import find_spec
from pathlib import Path

import pytest

from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support import ROOT
from tests.support.fake_admin.world import Script, run
from tests.support.running import in_process

STEM = "00000000000000000000"


@pytest.fixture
def script(tmp_path: Path) -> Script:
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 1:12:12\nlog orders 0 0 9\nacl TOPIC orders User:ann READ\nsteps 2")
    return script


@pytest.fixture
def kcli(script: Script, tmp_path: Path):
    return lambda line: run(line.split(), script.world, tmp_path)


@pytest.mark.parametrize(
    ("user", "rejection", "exit_code"),
    [
        ("ann", ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 0),
        ("ann", ErrorCode.INVALID_REQUEST, 1),
        ("bob", ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 1),
    ],
)
def test_only_an_acl_that_exists_needs_no_permission(script, kcli, user: str, rejection: int, exit_code: int) -> None:
    script.world.create_acls = lambda acls: dict.fromkeys(acls, BrokerError(rejection))
    assert kcli(f"acls --add --allow-principal User:{user} --operation Read --topic orders")[2] == exit_code


def test_a_deletion_of_records_that_times_out_fails(script, kcli) -> None:
    script("refuse 7 delete_records")
    out, err, code = kcli("delete-records orders --before-offset 5 --yes")
    assert (out, err.startswith("The change may or may not have been applied."), code) == ("", True, 1)


def test_a_throttle_is_not_set_if_the_current_one_cannot_be_read(script, kcli) -> None:
    denial = BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    describe = script.world.describe_configs

    def describe_only_topics(resources, *args, **options):
        return {
            resource: denial if resource.kind == "broker" else configs
            for resource, configs in describe(resources, *args, **options).items()
        }

    script.world.describe_configs = describe_only_topics
    _, err, code = kcli("reassign set-rf orders 3 --throttle 1MB --yes")
    assert (denial.message in err, code) == (True, 1)
    assert not any(script.world.configs.values())
    assert script.world.topics["orders"].partitions[0].replicas == (1, 2)


def test_an_interrupted_rollback_is_resumed_without_the_entry_that_it_undoes(script, kcli, tmp_path: Path) -> None:
    assert kcli("reassign drain 2 --plan-file plan.json")[2] == 0
    entry_id = json.loads(kcli("reassign apply plan.json --yes --interval 1 --output json")[0])["journal"]
    script("steps never\nat 8 signal SIGINT")
    assert kcli("reassign rollback --yes --interval 1")[2] == 130
    (entry,) = tmp_path.rglob(f"{entry_id}.json")
    entry.unlink()
    script("steps 2")
    assert kcli("reassign rollback --yes --interval 1")[2] == 0
    assert script.world.topics["orders"].partitions[0].replicas == (1, 2)


def test_a_command_waits_for_its_bootstrap_servers_name_only_with_a_valid_timeout(kcli) -> None:
    line = "topics --list --bootstrap-server 127.0.0.1:9092 --command-property bootstrap.resolve.timeout.ms"
    assert kcli(f"{line}=5000") == ("orders\n", "", 0)
    out, _, code = kcli(f"{line}=soon")
    assert ("Invalid value soon for configuration bootstrap.resolve.timeout.ms" in out, code) == (True, 1)


def test_perf_max_fails_before_its_search_if_it_cannot_save_the_plot(script, kcli) -> None:
    _, err, code = kcli("perf max --png missing/curve.png")
    message = "Cannot write missing/curve.png" if find_spec("matplotlib") else "--png needs the library matplotlib"
    assert (err.splitlines()[0], code) == (message, 1)
    assert script.world.requests == []


@pytest.mark.parametrize(
    ("index", "message", "exit_code"),
    [
        (struct.pack(">ii", 1, 100), "passed sanity check.", 0),
        (struct.pack(">ii", 1, 100) + b"\1", "found 9 bytes which is neither positive nor a multiple of 8", 1),
        (struct.pack(">ii", -1, 100), "the last offset is -1 which is less than the base offset 0", 1),
    ],
    ids=["sound", "partial entry", "below the base offset"],
)
def test_the_sanity_check_fails_for_a_corrupt_offset_index(
    tmp_path: Path, index: bytes, message: str, exit_code: int
) -> None:
    shutil.copy(ROOT / "tests/fixtures/log/plain" / f"{STEM}.log", tmp_path)
    (tmp_path / f"{STEM}.index").write_bytes(index)
    result = in_process.kcli(["dump-log", "--files", f"{STEM}.index", "--index-sanity-check"], b"", tmp_path)
    assert (message in (result.stdout + result.stderr).decode(), result.returncode) == (True, exit_code)


def test_a_producer_snapshot_with_too_many_entries_for_its_size_is_corrupt(tmp_path: Path) -> None:
    version, checksum, entry_count = 1, 0, 1000
    (tmp_path / f"{STEM}.snapshot").write_bytes(struct.pack(">hIi", version, checksum, entry_count) + bytes(46))
    result = in_process.kcli(["dump-log", "--files", f"{STEM}.snapshot"], b"", tmp_path)
    message = b"Tried to allocate a collection of size 1000, but there are only 46 bytes remaining."
    assert (message in result.stdout + result.stderr, result.returncode) == (True, 1)
