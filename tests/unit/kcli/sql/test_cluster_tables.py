import pytest

from kcli.client.model import Partition, Topic
from kcli.sql.cluster_tables import TABLES
from tests.support.fake_admin.world import Script, World

MOVING = "topic t 1:132:12\nmove t 0 +3 -2"


@pytest.mark.parametrize(
    ("text", "factor", "lists_moves"),
    [
        ("topic t 1:123:123 1:12:12", 2, False),
        ("topic t 1:123:12", 3, True),
        (MOVING, 2, True),
        (f"{MOVING}\nrefuse 31 list_partition_reassignments", 3, True),
    ],
)
def test_the_replication_factor_excludes_replicas_that_are_being_added(tmp_path, text, factor, lists_moves):
    script, failed = Script(tmp_path), {}
    script(f"broker 1 2 3\n{text}")
    (row,) = TABLES["topics"].read(script.world, failed)
    assert dict(zip(TABLES["topics"].column_names, row, strict=True))["replication_factor"] == factor
    assert ("list_partition_reassignments" in script.world.requests, failed) == (lists_moves, {})


def test_the_replication_factor_is_null_if_the_cluster_reports_no_replicas():
    world = World()
    world.topics["t"] = Topic("t", "id", (Partition(0, 1, (), ()),))
    assert [*TABLES["topics"].read(world, {})] == [("t", "id", 1, None, False)]
