"""What the preview of a record says about its partition."""

import pytest

from kcli.client.connection import Connection
from kcli.client.model import ZERO_ID, Partition, Topic
from kcli.monitor.forms import form_command
from kcli.monitor.records.sending import check_record
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import QUICK
from tests.unit.kcli.monitor.form_examples import fields_of

NO_LEADER = "Warning: partition {} has no leader. The record cannot be produced until it has one."


@pytest.mark.parametrize(
    ("fields", "leaders", "notices"),
    [
        ("partition=0", [1, None], ["The record goes to partition 0."]),
        ("partition=1", [1, None], ["The record goes to partition 1.", NO_LEADER.format(1)]),
        ("", [None], ["The record goes to partition 0.", NO_LEADER.format(0)]),
        ("", [1, None], ["The record has no key, so it goes to any of the 2 partitions."]),
        ("key=a", [1, None], ["The record goes to partition 0, by Java's partitioner."]),
        ("key=a", [None, 1], ["The record goes to partition 0, by Java's partitioner.", NO_LEADER.format(0)]),
        ("partition=1", [], ["There is no topic t. The brokers may create it.", "The record goes to partition 1."]),
    ],
)
def test_the_preview_names_the_partition_and_warns_if_it_has_no_leader(fields, leaders, notices):
    command = form_command(fields_of(f"send topic=t value=1 {fields}"))
    partitions = tuple(Partition(index, leader, (1,), (1,)) for index, leader in enumerate(leaders))
    topic = Topic("t", ZERO_ID, partitions) if partitions else None
    with LogCluster({"t": 2}) as cluster:
        connection = Connection((cluster.nodes[0].address,), QUICK | {"schema.registry.url": ""})
        assert [*check_record(command.sends, command.stdin, topic, connection)] == notices
