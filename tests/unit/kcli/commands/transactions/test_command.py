"""kcli transactions: its JSON output follows the schema, and hanging transactions are found."""

import json
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from tests.support.fake_admin.world import Script, World, run

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/output/transactions.schema.json").read_text())


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script(
        "broker 1 2\ntopic bank 1:1:1 1:1:1\ntxn open Ongoing 8 1000 bank-0\ntxn other Ongoing 9 1000 bank-1\n"
        "producer bank 0 8 0 -1 1700000000000 12\nproducer bank 0 9 1 0 1700000000000 20\n"
        "producer bank 1 10 0 4 1700000000000 3\nproducer bank 1 11 0 4 1700000000000 -"
    )
    return script.world


def run_command(line: str, world: World, home: Path) -> Any:
    out, err, code = run(["transactions", *line.split(), "--output", "json"], world, home)
    assert (err, code) == ("", 0)
    data = json.loads(out)
    jsonschema.Draft202012Validator(SCHEMA).validate(data)
    return data


@pytest.mark.parametrize(
    "line",
    [
        "list",
        "describe --transactional-id open",
        "describe-producers --topic bank --partition 0",
        "find-hanging --topic bank",
        "abort --topic bank --partition 0 --start-offset 12",
        "forceTerminateTransaction --transactionalId open",
    ],
)
def test_json_matches_its_schema(line: str, world: World, tmp_path: Path) -> None:
    run_command(line, world, tmp_path)


def test_transactions_unknown_to_their_coordinator_are_hanging(world: World, tmp_path: Path) -> None:
    """The coordinator knows producer 8, but not producer 10.

    Producer 9 has a transaction, but not on this partition; 11 has no open transaction.
    """
    transactions = run_command("find-hanging --topic bank", world, tmp_path)["transactions"]
    assert [
        (transaction["partition"], transaction["producerId"], transaction["startOffset"])
        for transaction in transactions
    ] == [
        (0, 9, 20),
        (1, 10, 3),
    ]
    # The last request checks whether the list of transactions may be incomplete.
    assert world.requests == [
        "describe_topics",
        "describe_producers",
        "list_transactions",
        *["describe_transactions"] * 2,
    ]


def test_find_hanging_with_broker_id_checks_only_that_brokers_partitions(world: World, tmp_path: Path) -> None:
    assert run_command("find-hanging --broker-id 2", world, tmp_path)["transactions"] == []
    assert run_command("find-hanging --broker-id 1", world, tmp_path)["transactions"] != []


def test_abort_writes_a_marker_with_the_open_transactions_producer(world: World, tmp_path: Path) -> None:
    """An unknown coordinator epoch is sent as 0."""
    run_command("abort --topic bank --partition 0 --start-offset 12", world, tmp_path)
    run_command("abort --topic bank --partition 1 --start-offset 3", world, tmp_path)
    assert world.markers == [(("bank", 0), 8, 0, 0), (("bank", 1), 10, 0, 4)]
