"""Groups over sockets: requests go to coordinators, which are looked up again if they have moved."""

import struct
from dataclasses import replace

import pytest

from kcli.client.admin import groups
from kcli.client.admin.retries import ELECTION_S, FAILOVER_S
from kcli.client.model import Broker, TopicPartition
from kcli.client.model.groups import CommittedOffset, FailedItem, Group, GroupListing, GroupMember
from kcli.client.model.results import require
from kcli.errors import BrokerError
from kcli_protocol.messages import consumer_group_describe as modern
from kcli_protocol.messages import delete_groups as deleting
from kcli_protocol.messages import describe_groups as classic
from kcli_protocol.messages import find_coordinator as finding
from kcli_protocol.messages import list_groups as listing
from kcli_protocol.messages import metadata
from kcli_protocol.messages import offset_commit as committing
from kcli_protocol.messages import offset_delete as forgetting
from kcli_protocol.messages import offset_fetch as fetching
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def cluster(*brokers: ScriptedBroker) -> metadata.MetadataResponse:
    nodes = [
        metadata.MetadataResponseBroker(node_id=index, host=broker.address[0], port=broker.address[1])
        for index, broker in enumerate(brokers)
    ]
    return metadata.MetadataResponse(brokers=tuple(nodes), topics=())


def test_the_groups_of_all_coordinators_are_listed() -> None:
    response = listing.ListGroupsResponse(groups=(listing.ListedGroup("b", "consumer", "Stable", "consumer"),))
    responses = [listing.ListGroupsResponse(error_code=14), response]
    classic_response = listing.ListGroupsResponse(groups=(listing.ListedGroup("a", "", "Empty", "classic"),))
    with (
        ScriptedBroker({"ListGroups": lambda _: responses.pop(0)}) as second,
        ScriptedBroker({"ListGroups": classic_response}) as third,
        ScriptedBroker({"Metadata": lambda _: cluster(second, third)}) as first,
        admin(first) as kafka,
    ):
        assert kafka.list_groups() == (
            GroupListing("a", "Classic", "", "Empty"),
            GroupListing("b", "Consumer", "consumer", "Stable"),
        )
    assert [name for name, *_ in third.requests].count("ListGroups") == 1


def test_failed_or_missing_coordinator_omits_only_its_groups_from_the_list() -> None:
    partitions = tuple(metadata.MetadataResponsePartition(partition_index=at, leader_id=-at) for at in (0, 1))
    topics = (metadata.MetadataResponseTopic(name="__consumer_offsets", partitions=partitions),)
    response = listing.ListGroupsResponse(groups=(listing.ListedGroup("b", "consumer", "Stable", "consumer"),))
    missing: dict[FailedItem, BrokerError] = {}
    with (
        ScriptedBroker({"ListGroups": response}) as second,
        ScriptedBroker({"ListGroups": listing.ListGroupsResponse(error_code=31)}) as third,
        ScriptedBroker({"Metadata": lambda _: replace(cluster(second, third), topics=topics)}) as first,
        admin(first) as kafka,
    ):
        assert [group.id for group in kafka.list_groups(missing)] == ["b"]
    assert {item: error.code for item, error in missing.items()} == {1: 31, ("__consumer_offsets", 1): 5}


def test_groups_from_an_old_broker_are_classic_with_unknown_state() -> None:
    response = listing.ListGroupsResponse(groups=(listing.ListedGroup("b", "connect"),))
    with (
        ScriptedBroker({"ListGroups": response}, {"ListGroups": (0, 3)}) as second,
        ScriptedBroker({"Metadata": lambda _: cluster(second)}) as first,
        admin(first) as kafka,
    ):
        assert kafka.list_groups() == (GroupListing("b", "Classic", "connect", "Unknown"),)


def test_list_groups_raises_when_authorization_fails() -> None:
    with (
        ScriptedBroker({"ListGroups": listing.ListGroupsResponse(error_code=31)}) as second,
        ScriptedBroker({"Metadata": lambda _: cluster(second)}) as first,
        admin(first) as kafka,
        pytest.raises(BrokerError),
    ):
        kafka.list_groups()


def coordinated(broker: ScriptedBroker) -> dict[str, object]:
    """Return the bootstrap broker's scripted responses, which make `broker` (ID 1) the coordinator of all groups."""

    def find_coordinator(request: finding.FindCoordinatorRequest) -> finding.FindCoordinatorResponse:
        coordinators = [finding.Coordinator(key, 1, *broker.address) for key in request.coordinator_keys]
        return finding.FindCoordinatorResponse(coordinators=tuple(coordinators))

    brokers = (metadata.MetadataResponseBroker(1, *broker.address),)
    return {
        "FindCoordinator": find_coordinator,
        "Metadata": lambda _: metadata.MetadataResponse(brokers=brokers, topics=()),
    }


@pytest.mark.parametrize(("leader", "seconds"), [(-1, ELECTION_S), (1, FAILOVER_S)])
def test_offset_fetch_waits_for_a_missing_coordinator_only_as_long_as_failover_takes(
    leader: int, seconds: float
) -> None:
    """If the __consumer_offsets partition has no leader, the client waits as long as an election takes."""

    def find_coordinator(request: finding.FindCoordinatorRequest) -> finding.FindCoordinatorResponse:
        coordinators = [finding.Coordinator(key, -1, "", -1, 15) for key in request.coordinator_keys]
        return finding.FindCoordinatorResponse(coordinators=tuple(coordinators))

    def with_offsets_topic(all_: metadata.MetadataResponse) -> metadata.MetadataResponse:
        partitions = (metadata.MetadataResponsePartition(partition_index=0, leader_id=leader),)
        return replace(all_, topics=(metadata.MetadataResponseTopic(name="__consumer_offsets", partitions=partitions),))

    time = Hasty()
    with (
        ScriptedBroker({"OffsetFetch": None}) as second,
        ScriptedBroker(
            {"FindCoordinator": find_coordinator, "Metadata": with_offsets_topic(cluster(second, second))}
        ) as first,
        admin(first, time=time) as kafka,
    ):
        assert isinstance(kafka.list_group_offsets(["g"])["g"], BrokerError)
    assert seconds <= sum(time.slept) < 2 * seconds


def test_describe_groups_falls_back_to_the_classic_api_for_other_groups() -> None:
    topics = modern.Assignment((modern.TopicPartitions(topic_name="t", partitions=(1, 0)),))
    member = modern.Member("q", "i", None, 4, "app", "/h", (), None, topics, topics, 1)
    described = (
        modern.DescribedGroup(0, None, "new", "Stable", 5, 6, "uniform", (member,)),
        modern.DescribedGroup(69, "Group old is not a consumer group.", "old"),
        modern.DescribedGroup(69, "Group absent not found.", "absent"),
        modern.DescribedGroup(30, None, "secret"),
    )
    data = struct.pack(">hih1siii", 0, 1, 1, b"u", 2, 7, 3) + b"\xff\xff\xff\xff"
    members = (classic.DescribedGroupMember("m", None, "app", "/h", b"", data),)
    classics = (
        classic.DescribedGroup(0, None, "old", "Stable", "consumer", "range", members),
        classic.DescribedGroup(0, None, "absent", "Dead"),
    )
    responses = {
        "ConsumerGroupDescribe": modern.ConsumerGroupDescribeResponse(groups=described),
        "DescribeGroups": classic.DescribeGroupsResponse(groups=classics),
    }
    with (
        ScriptedBroker(responses) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        groups = dict(kafka.describe_groups(["new", "old", "absent", "secret"]))
        coordinator = Broker(1, *second.address)
    gone, secret = groups.pop("absent"), groups.pop("secret")
    assert isinstance(gone, BrokerError)
    assert isinstance(secret, BrokerError)
    assert (gone.code, gone.message, secret.code) == (69, "Group absent not found.", 30)
    assigned = (TopicPartition("t", 0), TopicPartition("t", 1))
    assert groups == {
        "new": Group(
            "new",
            "Consumer",
            "Stable",
            "uniform",
            (GroupMember("q", "i", "app", "/h", assigned, 4, assigned, True),),
            coordinator,
            5,
            6,
        ),
        "old": Group(
            "old",
            "Classic",
            "Stable",
            "range",
            (GroupMember("m", None, "app", "/h", (("u", 3), ("u", 7))),),
            coordinator,
        ),
    }
    assert list(second.requests[-1][2].groups) == ["old", "absent"]


@pytest.mark.parametrize("data", [b"", b"\0\0", b"\0\0\0\0\0\1\0\x09t", b"\0\0\0\0\0\1\0\1\xff\0\0\0\0"])
def test_an_unreadable_assignment_has_no_partitions(data: bytes) -> None:
    assert groups.read_classic_assignment(data) == ()


def test_list_group_offsets_returns_committed_offsets_or_an_error_for_each_group() -> None:
    partitions = (
        fetching.OffsetFetchResponsePartitions(0, 5, 2, "note"),
        fetching.OffsetFetchResponsePartitions(1, -1),
        fetching.OffsetFetchResponsePartitions(2, 7, -1, None),
    )
    group = fetching.OffsetFetchResponseGroup("g", (fetching.OffsetFetchResponseTopics("t", partitions=partitions),))
    fetch_response = fetching.OffsetFetchResponse(groups=(group, fetching.OffsetFetchResponseGroup("h", (), 30)))
    with (
        ScriptedBroker({"OffsetFetch": fetch_response}) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        offsets = kafka.list_group_offsets(["g", "h"])
    assert offsets["g"] == {("t", 0): CommittedOffset(5, 2, "note"), ("t", 2): CommittedOffset(7)}
    assert isinstance(offsets["h"], BrokerError)
    _, version, request = second.requests[-1]
    assert (version, [(requested.group_id, requested.topics) for requested in request.groups]) == (
        9,
        [("g", None), ("h", None)],
    )


def test_offset_fetch_to_an_old_broker_requests_one_group_at_a_time() -> None:
    partitions = (fetching.OffsetFetchResponsePartition(0, 5),)
    response = fetching.OffsetFetchResponse(topics=(fetching.OffsetFetchResponseTopic("t", partitions),))
    with (
        ScriptedBroker({"OffsetFetch": response}, {"OffsetFetch": (1, 4)}) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        assert kafka.list_group_offsets(["g", "h"]) == {name: {("t", 0): CommittedOffset(5)} for name in "gh"}


def test_offset_commit_is_retried_after_not_coordinator() -> None:
    def committed(*codes: int) -> committing.OffsetCommitResponse:
        partitions = tuple(committing.OffsetCommitResponsePartition(index, code) for index, code in enumerate(codes))
        return committing.OffsetCommitResponse(
            topics=(committing.OffsetCommitResponseTopic("t", partitions=partitions),)
        )

    responses = [committed(16, 16), committed(0, 3)]
    with (
        ScriptedBroker({"OffsetCommit": lambda _: responses.pop(0)}) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        results = require(
            kafka.alter_group_offsets(
                {"g": {TopicPartition("t", 0): CommittedOffset(5, 2, "n"), TopicPartition("t", 1): CommittedOffset(6)}}
            )["g"]
        )
    assert {partition: error and error.code for partition, error in results.items()} == {("t", 0): None, ("t", 1): 3}
    _, version, request = second.requests[-1]
    assert (version, request.generation_id_or_member_epoch, request.member_id) == (9, -1, "")
    assert [
        (partition.committed_offset, partition.committed_leader_epoch, partition.committed_metadata)
        for partition in request.topics[0].partitions
    ] == [
        (5, 2, "n"),
        (6, -1, ""),
    ]


def test_many_offsets_are_committed_in_several_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    """The offsets of a request are one batch in the log, and a batch that is too large is rejected as a whole."""
    monkeypatch.setattr(groups, "MAX_BATCH_BYTES", 2 * groups.RECORD_BYTES + 2 * len("gt") + 100)

    def committed(request: committing.OffsetCommitRequest) -> committing.OffsetCommitResponse:
        partitions = tuple(
            committing.OffsetCommitResponsePartition(partition.partition_index)
            for partition in request.topics[0].partitions
        )
        return committing.OffsetCommitResponse(
            topics=(committing.OffsetCommitResponseTopic("t", partitions=partitions),)
        )

    offsets = {
        TopicPartition("t", 0): CommittedOffset(5),
        TopicPartition("t", 1): CommittedOffset(6, -1, "n" * 100),
        TopicPartition("t", 2): CommittedOffset(7),
        TopicPartition("t", 3): CommittedOffset(8),
    }
    with (
        ScriptedBroker({"OffsetCommit": committed}) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        assert require(kafka.alter_group_offsets({"g": offsets})["g"]) == dict.fromkeys(offsets)
    sizes = [len(request.topics[0].partitions) for name, _, request in second.requests if name == "OffsetCommit"]
    assert sizes == [2, 2]


def test_offset_delete_returns_partition_errors_and_raises_group_errors() -> None:
    partitions = (forgetting.OffsetDeleteResponsePartition(0, 0), forgetting.OffsetDeleteResponsePartition(1, 86))
    responses = [
        forgetting.OffsetDeleteResponse(topics=(forgetting.OffsetDeleteResponseTopic("t", partitions),)),
        forgetting.OffsetDeleteResponse(error_code=69),
    ]
    with (
        ScriptedBroker({"OffsetDelete": lambda _: responses.pop(0)}) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        results = require(kafka.delete_group_offsets({"g": [TopicPartition("t", 0), TopicPartition("t", 1)]})["g"])
        with pytest.raises(BrokerError):
            require(kafka.delete_group_offsets({"g": [TopicPartition("t", 0)]})["g"])
    assert {partition: error and error.code for partition, error in results.items()} == {("t", 0): None, ("t", 1): 86}


def test_groups_are_deleted() -> None:
    group_results = (deleting.DeletableGroupResult("g", 0), deleting.DeletableGroupResult("h", 68))
    with (
        ScriptedBroker({"DeleteGroups": deleting.DeleteGroupsResponse(results=group_results)}) as second,
        ScriptedBroker(coordinated(second)) as first,
        admin(first) as kafka,
    ):
        results = kafka.delete_groups(["g", "h"])
    assert {name: error and error.code for name, error in results.items()} == {"g": None, "h": 68}
