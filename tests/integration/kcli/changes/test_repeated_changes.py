"""A change loses its response and is repeated. The result is true, whatever the repetition is rejected with."""

import json

import pytest

from kcli.changes.outcomes import UNKNOWN_NOTE
from kcli.testing import Cluster
from tests.support.workloads.clients import create_topic


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("repeated"), config={"offsets.topic.num.partitions": "1"}) as running:
        create_topic(running.bootstrap, "orders", partitions=2)
        yield running


@pytest.fixture
def kcli(cluster, calls, tmp_path):
    def run(line):
        result = calls.kcli([*line.split(), "--bootstrap-server", cluster.bootstrap], b"", tmp_path)
        return (result.stdout + result.stderr).decode(), result.returncode

    return run


def outcomes(kcli):
    return [change["outcome"] for change in json.loads(kcli("history --json")[0])["changes"]]


def test_offsets_are_deleted_although_the_coordinator_has_dropped_their_group(cluster, kcli):
    """With ZooKeeper, a group goes with its last offset. Partition 1 has never had one."""
    assert kcli("consumer-groups --reset-offsets --group billing --topic orders:0 --to-offset 0 --execute")[1] == 0
    entry_count = len(outcomes(kcli))
    with (
        cluster.fault("OffsetDelete", lose_response=True, times=1),
        cluster.fault("OffsetDelete", error="GROUP_ID_NOT_FOUND"),
    ):
        output, code = kcli("consumer-groups --delete-offsets --group billing --topic orders")
    assert (code, UNKNOWN_NOTE in output, outcomes(kcli)[0]) == (0, False, "done")
    assert len(outcomes(kcli)) == entry_count + 1


def test_the_deletion_of_a_credential_that_the_repetition_does_not_find_stays_in_the_history(cluster, kcli):
    assert kcli("configs --alter --user bob --add-config SCRAM-SHA-256=[password=secret]")[1] == 0
    previous_outcomes = outcomes(kcli)
    with cluster.fault("AlterUserScramCredentials", lose_response=True, times=1):
        output, code = kcli("configs --alter --user bob --delete-config SCRAM-SHA-256")
    assert (code, UNKNOWN_NOTE in output, outcomes(kcli)) == (1, True, ["unknown", *previous_outcomes])


@pytest.mark.parametrize(
    ("api", "line"),
    [
        ("CreateTopics", "topics --create --topic orders"),
        ("CreateTopics", "topics --create --topic orders --partitions 7"),
        ("CreateTopics", "topics --create --topic refunds --replication-factor 9"),
        ("CreatePartitions", "topics --alter --topic orders --partitions 1"),
        ("CreatePartitions", "topics --alter --topic orders --partitions 2"),
        ("IncrementalAlterConfigs", "configs --alter --topic orders --add-config retention.ms=-7"),
        ("OffsetDelete", "consumer-groups --delete-offsets --group mistyped --topic orders"),
    ],
)
def test_a_rejection_that_the_first_attempt_has_not_caused_keeps_its_error(cluster, kcli, api, line):
    previous_outcomes = outcomes(kcli)
    output, code = kcli(line)
    with cluster.fault(api, lose_response=True, times=1):
        assert kcli(line) == (output, code)
    assert (code, outcomes(kcli)) == (1, previous_outcomes)


def test_partitions_are_added_although_the_response_is_lost(cluster, kcli):
    create_topic(cluster.bootstrap, "fares", partitions=1)
    with cluster.fault("CreatePartitions", lose_response=True, times=1):
        assert kcli("topics --alter --topic fares --partitions 2")[1] == 0


def test_a_group_is_deleted_although_the_repetition_does_not_find_it(cluster, kcli):
    assert kcli("consumer-groups --reset-offsets --group audit --topic orders --to-offset 0 --execute")[1] == 0
    with cluster.fault("DeleteGroups", lose_response=True, times=1):
        assert kcli("consumer-groups --delete --group audit")[1] == 0


def test_a_group_without_offsets_that_the_repetition_does_not_find_may_have_been_deleted(cluster, kcli):
    """Nothing tells such a group from a mistyped one, so the command keeps its error."""
    previous_outcomes = outcomes(kcli)
    output, code = kcli("consumer-groups --delete --group viewer")
    note = "Group viewer does not exist now. A response was lost, so this command may or may not have deleted it.\n"
    with cluster.fault("DeleteGroups", lose_response=True, times=1):
        assert kcli("consumer-groups --delete --group viewer") == (output + note, code)
    assert (code, outcomes(kcli)) == (1, previous_outcomes)


def repeated_deletion(cluster):
    """Imitate Apache Kafka's broker, which forwards a request again after a controller failover."""
    return cluster.fault("DeleteTopics", error="UNKNOWN_TOPIC_OR_PARTITION", after_work=True, times=1)


def test_a_deletion_that_the_broker_has_repeated_is_done_and_can_be_undone(cluster, kcli):
    create_topic(cluster.bootstrap, "trips")
    with repeated_deletion(cluster):
        assert kcli("topics --delete --topic trips") == ("", 0)
    assert outcomes(kcli)[0] == "done"
    assert kcli("topics --delete --topic trips")[1] == 1
    assert "Created topic trips" in kcli("topics undo --yes")[0]


@pytest.mark.parametrize("creation", ["topics create drafts", "manifest apply {manifest} --yes"])
def test_an_undo_whose_deletion_the_broker_has_repeated_is_done(cluster, kcli, tmp_path, creation):
    manifest = tmp_path / "kafka.yaml"
    manifest.write_text("topics:\n  drafts: {partitions: 1}\n")
    assert kcli(creation.format(manifest=manifest))[1] == 0
    with repeated_deletion(cluster):
        output, code = kcli("undo --yes")
    assert (code, outcomes(kcli)[0]) == (0, "done"), output


def test_an_existing_topic_is_not_reported_as_created_by_brokers_without_topic_ids(calls, tmp_path):
    with Cluster(tmp_path / "old", api_versions="2.4") as cluster:
        line = ["topics", "--create", "--topic", "orders", "--bootstrap-server", cluster.bootstrap]
        assert calls.kcli(line, b"", tmp_path).returncode == 0
        with cluster.fault("CreateTopics", lose_response=True, times=1):
            result = calls.kcli(line, b"", tmp_path)
    assert (result.returncode, b"already exists" in result.stdout) == (1, True)
