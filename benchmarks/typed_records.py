"""The CPU time of `produce` with a schema, beside a program with confluent-kafka. Both use a kcli broker."""

import json
import sys
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import cycle, islice
from pathlib import Path

from benchmarks.applications import json_values
from benchmarks.support import perf_tools
from benchmarks.support.measures import output
from benchmarks.support.rounds import QUICK_DELETION, Bench, Row, Table, in_turn
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import HOST
from tests.support.waiting import free_port
from tests.support.workloads.clients import create_topic

RECORDS = 50_000
PEER = Path(__file__).with_name("support") / "confluent_producer.py"
PROTO = """syntax = "proto3";
message Payment {
  message Amount { int64 cents = 1; string currency = 2; }
  string payment_id = 1; int64 created_ms = 2; string payer = 3; string payee = 4; Amount amount = 5;
  string method = 6; int32 retries = 7;
}
"""
TEXT = {"type": "string"}
COUNT = {"type": "integer", "minimum": 0}
JSON_SCHEMA = {
    "$schema": "http://json-schema.org/draft-07/schema#",
    "title": "Payment",
    "type": "object",
    "required": ["payment_id", "amount"],
    "properties": {
        "payment_id": TEXT,
        "created_ms": COUNT,
        "payer": TEXT,
        "payee": TEXT,
        "amount": {"type": "object", "properties": {"cents": COUNT, "currency": TEXT | {"pattern": "^[A-Z]{3}$"}}},
        "method": {"enum": ["card", "bank_transfer", "wallet"]},
        "retries": COUNT,
    },
}


def producers(bench: Bench) -> Iterator[Row]:
    listener = f"{HOST}:{free_port()}"
    configs = QUICK_DELETION | {"schema.registry.listener": listener}
    bootstrap = bench.stack.enter_context(Broker(bench.directory / "broker", configs)).bootstrap
    registry = f"http://{listener}"
    count = bench.records(RECORDS)
    lines = bench.directory / "payments.txt"
    lines.write_text("".join(f"{value}\n" for value in islice(cycle(json_values()), count)))
    proto_file = bench.directory / "payment.proto"
    proto_file.write_text(PROTO)
    output(
        [
            sys.executable,
            "-m",
            "grpc_tools.protoc",
            f"-I{bench.directory}",
            f"--python_out={bench.directory}",
            str(proto_file),
        ]
    )
    json_file = bench.directory / "payment.json"
    json_file.write_text(json.dumps(JSON_SCHEMA))

    def produce(command: Sequence[str]) -> float:
        return output(["sh", "-c", '"$@" < "$0"', str(lines), *command])[1]

    for name, schema_file in {"Protobuf": proto_file, "JSON Schema": json_file}.items():
        topic = create_topic(bootstrap)
        subject = f"{topic}-value"
        output(
            perf_tools.ours("schemas", "register", subject, str(schema_file), "--schema-registry", registry, "--yes")
        )
        ours = perf_tools.ours(
            "produce", topic, "-b", bootstrap, "--schema", subject, "-X", f"schema.registry.url={registry}"
        )
        theirs = [sys.executable, str(PEER), bootstrap, registry, topic, str(schema_file)]
        figures = in_turn(bench.rounds, partial(produce, ours), partial(produce, theirs))
        assert perf_tools.stored_records(bootstrap, topic) == 2 * bench.rounds * count, "not all records were stored"
        yield Row(f"`produce` with {name}, {count:,} records", "s", figures, table=Table.TYPED_RECORDS)
