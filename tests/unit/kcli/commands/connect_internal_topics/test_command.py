"""kcli connect-internal-topics, beyond what tests/golden/records compares with Kafka's tool."""

import json
from collections.abc import Sequence
from pathlib import Path

import jsonschema
import pytest

from kcli.client.model import Broker, NewTopic
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import World, run

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/connect-internal-topics.schema.json").read_text())
WORKER = "bootstrap.servers=host1:9092\n" + "".join(
    f"{name}.storage.topic={name}\n{name}.storage.replication.factor=1\n" for name in ("offset", "config", "status")
)


class WithoutRightToCreate(World):
    def create_topics(self, topics: Sequence[NewTopic], *, validate_only: bool = False) -> tuple[BrokerError, ...]:
        return (BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, "Authorization failed."),)


def create(world: World, home: Path, *options: str, encoding: str = "utf-8") -> tuple[str, str, int]:
    world.brokers = {1: Broker(1, "host1", 9092)}
    (home / "worker.properties").write_text(WORKER, encoding, newline="\r\n")
    arguments = ["connect-internal-topics", "create", "--worker-config", str(home / "worker.properties"), *options]
    return run(arguments, world, home)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_json_output_marks_the_topics_that_were_created(encoding: str, tmp_path: Path) -> None:
    world = World()
    world.add("config", [])
    out, _, code = create(world, tmp_path, "--output", "json", encoding=encoding)
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))
    assert [topic["created"] for topic in json.loads(out)["topics"]] == [True, False, True]
    assert ([len(world.topics[name].partitions) for name in ("offset", "status")], code) == ([25, 5], 0)


def test_topic_whose_creation_is_denied_is_not_reported_as_already_existing(tmp_path: Path) -> None:
    world = WithoutRightToCreate()
    world.add("offset", [])
    out, err, code = create(world, tmp_path)
    assert out.splitlines()[-1] == "Internal topic already exists: offset"
    assert (err.splitlines()[0], code) == (
        "Unexpected error: Unable to create topic(s) 'config': Authorization failed.",
        3,
    )
