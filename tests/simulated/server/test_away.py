"""A broker restarts after its topic was deleted, was recreated under the same name, or had records deleted.

One controller (node 0), three brokers, one partition on brokers 1, 2, 3 with min.insync.replicas 2.
"""

import re

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import create_topics, delete_records, delete_topics
from kcli_server.log.checkpoint_formats import PartitionName, parse_offsets
from tests.sim.one_partition import BROKERS, Three, play

DATA = "/data"
HW_CHECKPOINT = f"{DATA}/replication-offset-checkpoint"


def directories(three: Three, broker: int) -> list[str]:
    """Return the broker's directory names of topic t, without their random part."""
    names = three.nodes.nodes[broker].disk.list(DATA)
    return sorted(re.sub(r"\.[0-9a-f]{32}", "", name) for name in names if name.startswith("t-"))


async def delete(three: Three, broker: int = 1) -> None:
    client = three.nodes.client(broker)
    client.use_newest(ApiKey.DELETE_TOPICS)
    topic_states = [delete_topics.DeleteTopicState("t")]
    response = await client.call(
        ApiKey.DELETE_TOPICS, delete_topics.DeleteTopicsRequest(topics=topic_states, timeout_ms=5000)
    )
    assert response.responses[0].error_code == ErrorCode.NONE


async def create(three: Three) -> None:
    client = three.nodes.client(1)
    client.use_newest(ApiKey.CREATE_TOPICS)
    assignments = [create_topics.CreatableReplicaAssignment(0, BROKERS)]
    topics = [create_topics.CreatableTopic("t", -1, -1, assignments)]
    response = await client.call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest(topics, 5000))
    assert response.topics[0].error_code == ErrorCode.NONE


def test_topic_deleted_while_broker_is_down_becomes_stray_on_restart() -> None:
    async def main(three: Three) -> None:
        await three.write("a")
        await three.gone(3)
        await delete(three)
        three.nodes.launch(3)
        await three.nodes.ready(3)
        assert directories(three, 3) == ["t-0-stray"]
        assert three.nodes[3].broker.replica_manager.partitions == {}
        await create(three)
        await three.write("b")
        await three.whole("b")

    play(main)


def test_topic_recreated_while_broker_is_down_has_no_old_records() -> None:
    async def main(three: Three) -> None:
        await three.write("a", "b")
        await three.gone(3)
        await delete(three)
        await create(three)
        await three.write("c")
        three.nodes.launch(3)
        await three.whole("c")
        assert directories(three, 3) == ["t-0", "t-0-stray"]

    play(main)


def test_topic_deleted_while_leader_is_down_is_gone_after_its_restart() -> None:
    async def main(three: Three) -> None:
        await three.write("a")
        leader = three.registration.leader
        await three.gone(leader)
        await delete(three, broker=next(broker for broker in BROKERS if broker != leader))
        three.nodes.launch(leader)
        await three.nodes.ready(leader)
        await three.until(
            lambda: all(three.nodes[broker].broker.replica_manager.partitions == {} for broker in BROKERS)
        )

    play(main)


def test_follower_behind_leader_log_start_offset_restarts_from_it() -> None:
    async def main(three: Three) -> None:
        await three.write("a")
        await three.gone(3)
        await three.write("b", "c", "d")
        leader = three.registration.leader
        await three.until(lambda: three.replica(leader).hw == 4)
        client = three.nodes.client(leader)
        client.use_newest(ApiKey.DELETE_RECORDS)
        topics = [delete_records.DeleteRecordsTopic("t", [delete_records.DeleteRecordsPartition(0, 3)])]
        response = await client.call(ApiKey.DELETE_RECORDS, delete_records.DeleteRecordsRequest(topics, 5000))
        assert response.topics[0].partitions[0].error_code == ErrorCode.NONE
        three.nodes.launch(3)
        await three.in_sync()
        replica = three.replica(3)
        assert (replica.log_start_offset, replica.leo) == (3, 4)

    play(main)


def test_followers_checkpoint_the_high_watermark() -> None:
    async def main(three: Three) -> None:
        await three.write("a", "b", "c")

        def written(broker: int) -> dict[PartitionName, int]:
            disk = three.nodes.nodes[broker].disk
            return parse_offsets(disk.read(HW_CHECKPOINT)) if disk.exists(HW_CHECKPOINT) else {}

        await three.until(lambda: [written(broker).get(("t", 0)) for broker in BROKERS] == [3, 3, 3])
        three.nodes.crash(3)
        three.nodes.launch(3)
        await three.nodes.ready(3)
        assert three.replica(3).hw == 3

    play(main)
