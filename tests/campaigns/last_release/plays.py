"""The lines that run on a cluster: the examples of a release's help, made small, in several forms, for each caller."""

import json
import re
import shlex
from typing import NamedTuple

from tests.campaigns.last_release.lines import help_of
from tests.campaigns.last_release.versions import Caller, Line, Parse, Parser
from tests.support.project import help_examples

ORDER = '{"status": "paid"}\n'
FILES = {
    "order.avsc": '{"type": "record", "name": "Order", "fields": [{"name": "status", "type": "string"}]}',
    "order.proto": 'syntax = "proto3"; message Order { string status = 1; }',
    "kafka.yaml": "topics:\n  refunds:\n    partitions: 1\n",
    "records.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 1}]}',
    "plan.json": '{"version": 1, "partitions": [{"topic": "first", "partition": 0, "replicas": [0, 1]}]}',
    "reorder.json": '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 0]}]}',
    "topics.json": '{"version": 1, "topics": [{"topic": "first"}]}',
    "partitions.json": '{"partitions": [{"topic": "orders", "partition": 0}]}',
    "rules.json": '{"version": 1, "rules": [{"topics": "first", "brokers": [1, 2]}]}',
    "printed.jsonl": '{"key": "a", "value": "b"}\n',
    "dead-letters.jsonl": '{"key": "ann", "value": "17", "headers": {"__streams.errors.topic": "orders"}}\n' * 2,
    "history.jsonl": "".join(f"{json.dumps({'key': 'd7', 'value': f'order-{4700 + n}'})}\n" for n in range(23)),
    "app.properties": "group.id=billing\n",
    **dict.fromkeys(("orders.jsonl", "orders.txt", "payloads.txt", "photo.jpg"), ORDER),
}
# These lines fill the cluster. All records are in partition 0, so that consumers print them in one order.
CONTENTS = (
    "topics create orders --replica-assignment 0:1,1:2,2:0,0:2 --config retention.ms=30d",
    "topics create first pays users blobs numbers n copy orders-2 orders.DLT test-1 lat --replica-assignment 0",
    *(f"produce {topic} -p 0 --input json < history.jsonl" for topic in ("orders", "first", "users", "orders-2")),
    "produce orders.DLT --input json < dead-letters.jsonl",
    "consumer-groups reset-offsets billing -t orders --to-offset 4 --execute",
    "consumer-groups reset-offsets orders-app -t orders --to-offset 9 --execute",
    "share-groups reset-offsets workers -t orders:0 --to-offset 6 --execute",
    "acls add --allow-principal User:ann --operation Read --topic orders",
    "client-metrics alter latency --interval 5000 --metrics '*'",
    "schemas register orders-value order.avsc",
)
# What the user has done before a line, with the same version.
PREPARATIONS = {
    r"^topics --create --.*topic=orders|^(topics )?undo|^history": "topics delete orders",
    r"^configs undo": "configs alter orders --add-config retention.ms=1d",
    r"^consumer-groups undo": "consumer-groups delete billing",
    r"^acls undo": "acls add --allow-principal User:bob --operation Read --topic orders",
    r"^manifest undo": "manifest apply kafka.yaml --yes",
    r"^reassign-partitions.*( --verify| --cancel| --list| rollback| undo| unthrottle| stop| status| throttle )": (
        "reassign execute plan.json --throttle 50MB"
    ),
    r"^leader-election": "reassign execute reorder.json --throttle none",
}
# Lines that no help shows, but on which releases have differed.
FURTHER_LINES = (
    "topics --describe --topic first",
    "topics describe orders refnuds",
    "topics create refunds --if-not-exists true",
    "get-offsets orders earliest",
    "configs alter orders pays --add-config retention.ms=1h",
    "configs describe orders refnuds",
    "consume orders -n 5 --command-config app.properties",
    "consume orders --from-beginning --max 1 --command-config app.properties",
    "consume orders -p 0 -o 99999 -n 1",
    "consume orders -p 0 -o 99999 -n 1 -e",
    "groups reset billing --to-offset 1",
    "consume orders --group billing --grep 4711 --until latest",
    "reassign --generate",
    "reassign-partitions --generate --topics-to-move-json-file topics.json --broker-list 0,1,2",
    "reassign-partitions --execute --reassignment-json-file plan.json",
    "producer-perf-test orders --num-records 20",
)
# These start threads or processes that do not follow the simulated clock, or need more than Kafka's protocol.
LEFT_OUT = re.compile(
    r"^(sql|jmx|monitor|verifiable-\S+|delegation-tokens|perf (max|sweep|mixed)|cluster (?!cluster-id|list-endpoints))"
    r"|--(client |producers|consumers|threads|duration |transaction-duration|watch)"
)
# Without a record at its offset, a consumer would wait forever.
REPLACEMENTS = help_examples.REPLACEMENTS | {r" (-o|--offset) 1000\b": r" \1 10"}
# The examples of these commands also run in Kafka's syntax, with short spellings in it, and under the script's name.
DAILY = re.compile(
    r"(topics|configs|get-offsets|leader-election|e2e-latency|\w+-perf-test|console-(producer|consumer)"
    r"|consumer-groups|reassign-partitions) --"
)
SAMPLE = re.compile(
    r"kcli (topics delete|consume orders -g|produce orders -k|groups reset billing --to -1h|leader-election preferred$"
    r"|reassign execute|reassign-partitions --execute.* --json$|e2e-latency.* -t=|producer-perf-test orders)"
)


class Play(NamedTuple):
    """A line, the file that it reads as its input, and the line that runs before it."""

    line: Line
    input_file: str | None
    preparation: str | None


def plays_of(parser: Parser) -> list[Play]:
    """Return the examples that the parser's version accepts and that use a cluster, in their forms."""
    text = "\n".join([help_of(parser).replace("\\\n", ""), *(f"kcli {line}" for line in FURTHER_LINES)])
    input_files = {
        Line(tuple(shlex.split(_made_small(example.strip())))): input_file
        for example, input_file in re.findall(rf"(?m)(?:^ *|\| ){help_examples.LINE.pattern}", text)
        if not help_examples.LEFT_OUT.search(example)
    }
    plays = {}
    for example, parse in parser.parse([*input_files]).items():
        if _uses_cluster(parse, parser) and not LEFT_OUT.search(shlex.join(example.words)):
            input_file = input_files[example] or ("orders.txt" if "console-producer" in parse.meaning else None)
            preparation = next((line for start, line in PREPARATIONS.items() if re.search(start, parse.meaning)), None)
            plays |= {line: Play(line, input_file, preparation) for line in _forms(example, parse)}
    parses = parser.parse([*plays])
    return [play for line, play in plays.items() if parses[line].command]


def _made_small(example: str) -> str:
    for pattern, replacement in REPLACEMENTS.items():
        example = re.sub(pattern, replacement, example)
    return example


def _uses_cluster(parse: Parse, parser: Parser) -> bool:
    options = parser.options.get(parse.command, ())
    return any("--context" in option.spellings for option in options) and "--help" not in parse.values


def _forms(example: Line, parse: Parse) -> list[Line]:
    """Return the example in each of its forms, for each caller."""
    forms = [example.words, (*example.words, "--json")]
    if DAILY.match(parse.meaning):
        # The meaning of a line is that line in Kafka's syntax.
        command, *options = words = tuple(shlex.split(parse.meaning))
        short_words = tuple(re.sub("^--topic=", "-t=", word) for word in words)
        forms += [words, (*words, "--json"), short_words, (f"kafka-{command}.sh", *options)]
    return [Line(words, caller) for words in forms for caller in Caller]
