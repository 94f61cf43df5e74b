"""A topic is deleted and created again while the directory of its log is offline."""

import asyncio
from uuid import UUID

import pytest

from kcli_protocol.ids import TopicId
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from tests.support.server_parts.log_dirs import CONFIGS, EIO, Node, rejection
from tests.support.server_parts.logs import NOW, stored_records
from tests.support.server_parts.share_node import ShareNode

DISKS = "/a", "/b", "/c"


@pytest.mark.parametrize("order", ["/a,/b,/c", "/c,/b,/a"])
async def test_the_new_topic_uses_a_healthy_directory_and_survives_the_repair(
    order: str, caplog: pytest.LogCaptureFixture
) -> None:
    world = ShareNode("log.dirs=/a,/b,/c\nmetadata.log.dir=/data\n")
    for path in DISKS:
        world.format_directory(path)
    await world.set_up()
    for value in (b"second", b"third"):
        logs = world.node.logs
        logs.dir_of(world.node.broker.partition("orders", 0).log).fail(OSError(EIO, "the disk has failed"))
        await asyncio.sleep(3)
        await world.call_api(DeleteTopicsRequest([DeleteTopicState("orders")], timeout_ms=5000))
        await world.create("orders")
        await world.produce(value)
    await world.node.stop()
    world.properties += f"log.dirs={order}\n"
    await world.start()
    assert [record.value for record in stored_records(world.node.broker.partition("orders", 0).log)] == [b"third"]
    assert [path for path in DISKS for name in world.disk.list(path) if name.endswith("-stray")] == ["/a", "/b"]
    assert caplog.text.count("It is kept") == 2


@pytest.mark.parametrize("topic_ids", [(101, 102, 102), (102, 101, 102), (101, None, 102)], ids=str)
def test_a_broker_does_not_guess_between_logs_that_may_belong_to_one_topic(topic_ids: tuple[int | None, ...]) -> None:
    node = Node(*DISKS)
    dirs = node.started()
    for directory, number in zip(dirs.dirs, topic_ids, strict=True):
        directory.create(("t", 0), CONFIGS, None if number is None else TopicId(UUID(int=number)), 0, NOW)
    dirs.close()
    assert rejection(node.started).startswith("Partition t-0 is in /")
