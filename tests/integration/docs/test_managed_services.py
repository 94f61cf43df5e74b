"""Commands work on imitations of managed services as docs/guides/managed-services.md says."""

import json
import re
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.fake_brokers.managed_services import ACCOUNT_NUMBER, BUCKET, SERVICE_ACCOUNT, SERVICES, Imitation
from tests.support.running import in_process
from tests.support.servers.broker import kcli as kcli_process
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import OPEN_WITH_ACLS, SMALL_INTERNAL_TOPICS
from tests.support.thorough import IS_THOROUGH

PAGE = ROOT / "docs" / "guides" / "managed-services.md"
REPLICATION = {"offsets.topic.replication.factor": "3", "default.replication.factor": "3"}
# These use signals, or the descriptors of their standard streams.
NEED_A_PROCESS = ("produce", "consume", "copy", "sql")

WITH_CONFIGS = ("msk-serverless", "confluent-cloud", "redpanda")
WITH_ACLS = ("confluent-cloud", "redpanda", "warpstream")
# Changes that an undo reverts, each with the services that support it.
CHANGES = {
    "topics create returns --config retention.ms=1d": SERVICES,
    "topics delete notes": SERVICES,
    "groups reset audit --to latest": SERVICES,
    "groups delete audit": SERVICES,
    "streams-application-reset --application-id audit --input-topics orders --to-latest": SERVICES,
    "manifest apply topics.yaml --yes": SERVICES,
    "configs alter notes --add-config retention.ms=2d": WITH_CONFIGS,
    "configs alter notes --delete-config retention.ms": WITH_CONFIGS,
    f"acls add --allow-principal {SERVICE_ACCOUNT} --operation Read --topic notes": WITH_ACLS,
    "manifest apply acls.yaml --yes": WITH_ACLS,
    "configs alter --user bob --add-config producer_byte_rate=1MB": ("redpanda",),
}


class Services:
    """One cluster, and all imitations in front of it. The name "kafka" stands for the cluster itself."""

    def __init__(self, cluster: Cluster, imitations: dict[str, Imitation], work: Path) -> None:
        self.imitations = imitations
        self.addresses = {name: imitation.bootstrap for name, imitation in imitations.items()}
        self.addresses["kafka"] = cluster.brokers[0].bootstrap
        self.work = work

    def call(self, service: str, command: str) -> subprocess.CompletedProcess[bytes]:
        args = [*shlex.split(command), "--bootstrap-server", self.addresses[service]]
        if args[0] in NEED_A_PROCESS:
            return kcli_process(*args, stdin=b"a record\n", cwd=self.work)
        return in_process.kcli(args, b"", self.work)

    def output(self, service: str, command: str) -> str:
        result = self.call(service, command)
        assert result.returncode == 0, (result.stdout + result.stderr).decode()
        return result.stdout.decode()

    def data(self, service: str, command: str):
        return json.loads(self.output(service, f"{command} --output json"))


@pytest.fixture(scope="module")
def services(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Services]:
    work = tmp_path_factory.mktemp("services")
    with (
        Cluster(work, properties=SMALL_INTERNAL_TOPICS | OPEN_WITH_ACLS | REPLICATION) as cluster,
        ExitStack() as stack,
    ):
        imitations = {name: stack.enter_context(Imitation(SERVICES[name], cluster.brokers)) for name in SERVICES}
        services = Services(cluster, imitations, work)
        services.output("kafka", "topics create orders --partitions 3")
        services.output("kafka", "produce orders")
        services.output("kafka", "consume orders --group billing --from-beginning --max-messages 1")
        yield services


def table_of_the_manual() -> dict[str, dict[str, bool]]:
    """Parse the guide's table into {service: {command: whether it works}}."""
    headings, _, *rows = (line.strip("|").split("|") for line in PAGE.read_text().splitlines() if line.startswith("|"))
    return {
        heading.strip().lower().replace(" ", "-"): {
            command: row[column].strip() != "no" for row in rows for command in re.findall("`(.*?)`", row[0])
        }
        for column, heading in enumerate(headings[1:], start=1)
    }


@pytest.mark.parametrize("service", SERVICES)
@pytest.mark.long
def test_commands_succeed_or_fail_on_each_managed_service_as_documented(services: Services, service: str) -> None:
    expected = table_of_the_manual()[service]
    results = {command: services.call(service, command) for command in expected}
    exit_codes = {command: result.returncode for command, result in results.items()}
    assert exit_codes == {command: 0 if works else 1 for command, works in expected.items()}
    assert not [command for command, result in results.items() if re.search(b"unexpectedly|malformed", result.stderr)]
    assert services.imitations[service].violations == []


def test_the_doctor_lists_the_checks_that_do_not_apply_in_one_line(services: Services) -> None:
    result = services.call("confluent-cloud", "doctor quorum quotas offline")
    assert (result.returncode, result.stderr) == (0, b"")
    assert result.stdout.decode().splitlines() == [
        "Not checked, or only in part: quorum, quotas. This cluster does not offer: quorum, quotas.",
        "No problems: 3 checks of 3 brokers, 3 partitions.",
    ]


def test_doctor_skips_replica_checks_on_event_hubs_which_reports_no_replicas(services: Services) -> None:
    assert services.data("event-hubs", "doctor min-isr replication") == {
        "findings": [],
        "checks": ["min-isr", "replication"],
        "unknown": [],
        "notOffered": [
            {"part": "replicas", "checks": ["min-isr"]},
            {"part": "placement of replicas", "checks": ["replication"]},
        ],
    }
    assert services.output("event-hubs", "topics --describe --under-min-isr-partitions") == ""
    assert services.data("event-hubs", "topics describe orders")["topics"][0]["replicationFactor"] is None


@pytest.mark.parametrize("service", SERVICES)
@pytest.mark.long
def test_the_monitor_reports_no_failed_request(services: Services, service: str) -> None:
    assert "failed" not in services.output(service, "monitor --once")


def test_monitor_does_not_show_unreported_replicas_as_in_sync(services: Services) -> None:
    assert "the cluster reports no replicas" in services.output("event-hubs", "monitor --once")


def test_manifest_ignores_replicas_if_the_service_does_not_report_them(services: Services) -> None:
    exported = services.output("event-hubs", "manifest export --topic orders")
    assert "orders: {partitions: 3}" in exported
    (services.work / "kafka.yaml").write_text(exported.replace("partitions: 3", "partitions: 3, replicas: 3"))
    services.output("event-hubs", "manifest diff kafka.yaml")


def test_reassignment_preview_has_null_sizes_if_the_service_reports_none(services: Services) -> None:
    preview = services.data("confluent-cloud", "reassign set-rf --topic orders 2")["preview"]
    assert (preview["partitions"], preview["brokers"][0]["before"]["bytes"]) == (3, None)


def test_redpanda_tiered_storage_bucket_is_not_counted_as_a_disk(services: Services) -> None:
    def sizes(service: str) -> list[int]:
        return [
            partition["bytes"]
            for partition in services.data(service, "topics describe orders --sizes")["topics"][0]["partitions"]
        ]

    assert sizes("redpanda") == sizes("kafka")
    assert BUCKET not in services.output("redpanda", "log-dirs")
    assert BUCKET in services.output("redpanda", "log-dirs --describe")


def test_broker_list_does_not_mention_a_controller_on_warpstream(services: Services) -> None:
    assert "controller" not in services.output("warpstream", "brokers")


def test_copy_from_event_hubs_uses_the_default_replication_factor(services: Services) -> None:
    source, target = services.addresses["event-hubs"], services.addresses["kafka"]
    copy = f"copy --topic orders -b {source} --to-bootstrap-server {target} --to-topic copied --create"
    result = kcli_process(*copy.split(), cwd=services.work)
    assert result.returncode == 0, result.stderr
    assert services.data("kafka", "topics describe copied")["topics"][0]["replicationFactor"] == 3
    services.output("kafka", "topics delete copied --yes")


def test_topic_undo_on_event_hubs_uses_the_default_replication_factor(services: Services) -> None:
    for command in ("topics create refunds", "topics delete refunds --yes", "topics undo --yes"):
        services.output("event-hubs", command)
    assert services.data("kafka", "topics describe refunds")["topics"][0]["replicationFactor"] == 3
    services.output("kafka", "topics delete refunds --yes")


def test_reassignment_works_on_redpanda_but_throttles_are_rejected(services: Services) -> None:
    def plan(*replicas: int) -> None:
        partitions = [{"topic": "tiered", "partition": 0, "replicas": replicas}]
        (services.work / "plan.json").write_text(json.dumps({"version": 1, "partitions": partitions}))

    services.output("kafka", "topics create tiered --replica-assignment 0:1")
    plan(1, 0)
    services.output("redpanda", "reassign apply plan.json --yes --interval 50")
    plan(1, 2)
    for command in ("apply plan.json --yes", "--execute --reassignment-json-file plan.json"):
        result = services.call("redpanda", f"reassign {command} --throttle 1000000")
        printed = (result.stdout + result.stderr).decode()
        assert (result.returncode, "does not support throttles" in printed, "not cleared" in printed) == (
            1,
            True,
            False,
        )
    services.output("kafka", "topics delete tiered --yes")


def test_confluent_cloud_acl_for_a_service_account_is_listed_under_its_numeric_id(services: Services) -> None:
    acl = f"--allow-principal {SERVICE_ACCOUNT} --operation Read --topic payments"
    services.output("confluent-cloud", f"acls --add {acl}")
    assert [entry["principal"] for entry in services.data("confluent-cloud", "acls --list")["acls"]] == [ACCOUNT_NUMBER]
    services.output("confluent-cloud", f"acls --remove --force {acl}")
    assert services.data("kafka", "acls --list")["acls"] == []


@pytest.mark.parametrize("service", SERVICES if IS_THOROUGH else ["event-hubs", "confluent-cloud"])
def test_changes_on_a_managed_service_are_applied_and_undone_without_a_warning(
    services: Services, service: str
) -> None:
    def state() -> object:
        return [services.output("kafka", view) for view in ("manifest export", "consumer-groups describe --all-groups")]

    (services.work / "topics.yaml").write_text("topics: {returns: {partitions: 2, retention.ms: 1d}}")
    (services.work / "acls.yaml").write_text(f"acls: {{'{SERVICE_ACCOUNT}': [read notes]}}")
    services.output("kafka", "topics create notes --config retention.ms=1d --if-not-exists")
    services.output("kafka", "consumer-groups --reset-offsets --group audit --topic orders --to-earliest --execute")
    initial = state()
    for change in (change for change, supported in CHANGES.items() if service in supported):
        for command in (change, "undo --yes"):
            result = services.call(service, command)
            assert (result.returncode, b"Warning" in result.stderr) == (0, False), (change, result)
            assert (state() == initial) == (command != change), (change, result)
    assert services.imitations[service].violations == []
