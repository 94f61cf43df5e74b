"""kcli console-producer: write lines of standard input to a topic (bin/kafka-console-producer.sh).

This module declares the options, and `produce` has the steps.

Lines are sent in batches while the rest is read. Unlike Kafka's tool, it exits with 1 if a record is not acknowledged,
and reports only the first failures one by one. With a transactional.id, which Kafka's tool does not support, all lines
are one transaction: they become visible together, or never.
"""

import os
import re
from collections.abc import Sequence

import click

from kcli.command_line import options
from kcli.command_line.option_types import ADDRESSES, FILE, INT, LONG, PAIRS, RATE_UNIT, Duration, OptionType, Size
from kcli.command_line.options import GivenOptions
from kcli.commands.console_producer import produce
from kcli.commands.console_producer.request import (
    AS_WRITTEN,
    KAFKA_RETRIES,
    LINE_READERS,
    RESTORE,
    RETRIES,
    ProducerRequest,
    TuningOptions,
    records_per_second,
)
from kcli.commands.console_producer.spellings import SPELLINGS
from kcli.errors import UsageError
from kcli.presentation import Presentation
from kcli.records.consoles import format_options
from kcli.records.consoles.format_options import FormatOptions
from kcli.records.registry.completed_subjects import subjects_or_files
from kcli.report import Report
from kcli.system.shell import SHELL

EXAMPLES = """
    echo hello | kcli produce orders -k a -H env=prod -p 1
    kcli produce users -k d7 --null                            # a tombstone
    kcli produce orders -K: < orders.txt                       # KEY:VALUE
    kcli produce orders --rate 500 < orders.txt                # per second
    kcli produce blobs --file photo.jpg
    seq 1 1000 | kcli produce numbers --compression-codec zstd
    kcli produce orders --schema orders-value < orders.jsonl   # with a schema
    kcli produce copy --input json < printed.jsonl             # whole records
    kcli produce orders --command-property transactional.id=load < orders.txt
    kcli console-producer --topic orders --reader-property parse.key=true --reader-property key.separator=: < orders.txt
"""
FILE_ENDINGS = (".txt", ".json", ".jsonl", ".csv", ".log")
DEPRECATED = {
    "property": "reader-property",
    "producer-property": "command-property",
    "producer.config": "command-config",
    "max-partition-memory-bytes": "batch-size",
}


def check_options(given: GivenOptions) -> None:
    """Validate the options in the same order as Kafka's tool."""
    given.need("topic")
    for old, new in DEPRECATED.items():
        if given.has(new) and given.has(old) and new != "batch-size":
            raise UsageError(f"Options --{new} and --{old} cannot be specified together.")
    if given.has("ignore-partitions") and given.values("input")[-1:] != ["json"]:
        raise UsageError("--ignore-partitions requires --input json")
    given.exclude(("value", "file", "null", "delimiter"))
    if "" in given.values("delimiter"):
        raise UsageError("--delimiter may not be empty", r"For a zero byte, write '\x00'.")
    # Such a delimiter would never be found, and the whole input would become one record.
    if escape := re.search(r"\\(\d+|x(?![0-7][0-9A-Fa-f])\w*)", "".join(given.values("delimiter"))):
        raise UsageError(f"--delimiter has no escape {escape[0]}", r"Use \n, \r, \t, or a byte from \x00 to \x7F.")
    given.forbid("partition", "ignore-partitions")
    if given.has("null") and not given.has("key"):
        raise UsageError("--null needs the key that the tombstone deletes", "Add --key KEY.")
    # If the output is data, notices go to standard error.
    for old, new in DEPRECATED.items():
        if given.has(old) and given.presentation.has_kafka_notices:
            until = "in a future version" if new != "batch-size" else "in Apache Kafka 5.0"
            given.print_deprecation(f"Warning: --{old} is deprecated and will be removed {until}. Use --{new} instead.")


def _explain_values(words: Sequence[str]) -> str:
    values = words[1:]
    if not all(os.path.isfile(value) or value.endswith(FILE_ENDINGS) for value in values):
        return f"To send a record: --value {SHELL.quote(' '.join(values))}"
    # A JSON document may be indented, and so have several lines.
    is_json = all(name.endswith(".json") for name in values)
    unit = "JSON document" if is_json else "line"
    reader = f"jq -c . {' '.join(map(SHELL.quote, values))}" if is_json else SHELL.print_files(values)
    whole_file = "" if values[1:] else f"\nFor the whole file as one record: --file {SHELL.quote(values[0])}"
    return f"For one record per {unit}, omit the file name, and begin the line with: {reader} |{whole_file}"


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic", explain_surplus=_explain_values),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(
        purpose="This tool helps to read data from standard input and publish it to Kafka.",
        wait_config="max.block.ms",
        wait_option="max_block_ms",
    ),
)
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="The topic to produce to.")
@click.option("--bootstrap-server", type=ADDRESSES, help=options.BOOTSTRAP_HELP)
@click.option("--key", metavar="TEXT", help="The key of every record. Default: none.")
@click.option("--header", metavar="NAME=VALUE", multiple=True, help="A header of every record; repeatable.")
@click.option(
    "--partition",
    type=click.IntRange(0),
    metavar="N",
    help="The partition of every record. Default: chosen by the partitioner.",
)
@click.option("--value", metavar="TEXT", help="Send one record with this value, instead of reading standard input.")
@click.option("--file", type=FILE, help="Send one record whose value is this whole file.")
@click.option("--null", is_flag=True, help="Send a tombstone (a null value) for --key, to the key's partition.")
@click.option(
    "--delimiter",
    metavar="TEXT",
    help=r"End each record at this string (-D) instead of a line end; \n, \r, \t and \xNN are escapes.",
)
@click.option(
    "--rate",
    type=OptionType("RATE", records_per_second, RATE_UNIT),
    help="Send this many records per second, such as 500, 10k or 0.5. Default: no limit.",
)
@click.option("--sync", is_flag=True, help="Wait for each record to be acknowledged before sending the next.")
@click.option(
    "--compression-codec",
    cls=options.OptionalValue,
    bare="gzip",
    metavar="[CODEC]",
    help="none, gzip (if CODEC is omitted), snappy, lz4 or zstd. Default: none.",
)
@click.option(
    "--request-required-acks", metavar="ACKS", help="The required acknowledgments (acks): 0, 1, -1 or all. Default: -1."
)
@click.option("--batch-size", type=Size(INT), help="The maximum size of a batch. Default: 16384.")
@click.option(
    "--timeout",
    type=Duration("ms"),
    help="How long a batch waits for more records (linger.ms). Default: 1000, or 0 with --rate.",
)
@click.option(
    "--message-send-max-retries",
    type=INT,
    metavar="N",
    help=f"The maximum number of retries per batch. Default: {RETRIES}, or {KAFKA_RETRIES} in Kafka's syntax.",
)
@click.option("--retry-backoff-ms", type=Duration("ms"), help="The backoff before a retry. Default: 100.")
@click.option(
    "--request-timeout-ms",
    type=Duration("ms", INT),
    help="The request timeout. Default: 1500, or at least 30000 with kcli produce.",
)
@click.option("--max-block-ms", type=Duration("ms"), help="How long to wait for metadata or memory. Default: 60000.")
@click.option(
    "--max-memory-bytes",
    type=Size(LONG),
    help="The buffer size for unsent records (buffer.memory). Default: 33554432.",
)
@click.option("--metadata-expiry-ms", type=Duration("ms"), help="How often to refresh metadata. Default: 300000.")
@click.option("--socket-buffer-size", type=Size(INT), help="The TCP send buffer size. Default: the system's.")
@click.option("--max-partition-memory-bytes", type=Size(INT), help="Deprecated: --batch-size.")
@click.option(
    "--reader-property",
    multiple=True,
    type=PAIRS,
    shell_complete=options.config_names("reader"),
    help="A line reader property; repeatable: "
    "parse.key, key.separator (a tab), parse.headers, headers.delimiter (a tab), "
    "headers.separator (,), headers.key.separator (:), null.marker, ignore.error, line.ending (lf, which keeps all "
    "other bytes, or crlf; default: either of them, or a carriage return). -K SEPARATOR sets the first two.",
)
@click.option(
    "--input",
    type=click.Choice(["text", "json"]),
    default="text",
    help="json: each line is a record in the format of console-consumer --output json; most fields are optional. "
    "Default: text.",
)
@click.option(
    "--ignore-partitions", is_flag=True, help="With --input json: ignore the partition field, and use the partitioner."
)
@click.option(
    "--large-numbers",
    type=click.Choice([RESTORE, AS_WRITTEN]),
    help="With --input json, if a consumed line has other large numbers than its record: restore those that a tool "
    "such as jq has rounded, or send them as written. Default: reject the line.",
)
@click.option(
    "--schema",
    metavar="SCHEMA",
    shell_complete=subjects_or_files,
    help="Serialize JSON input with this registry schema: SUBJECT, SUBJECT@VERSION, an ID, or 'topic' for TOPIC-value.",
)
@format_options.declare(
    automatic="bytes, unchanged",
    value_schema="A schema file for values, used without a registry: .avsc, .proto or .json.",
    key_schema="Like --schema or --value-schema, for keys. Each line must start with a key and a tab.",
)
@click.option("--skip-message-on-error", is_flag=True, help="Skip invalid lines instead of stopping.")
@click.option("--print-offsets", is_flag=True, help="Report the partition and offset of each record that was sent.")
@click.option("--reader-config", type=FILE, help="A file of line reader properties.")
@click.option(
    "--line-reader",
    metavar="CLASS",
    default=LINE_READERS[0],
    help=f"The class that parses each line: {LINE_READERS[0]}, or one of Confluent's.",
)
@click.option(
    "--command-property",
    multiple=True,
    type=PAIRS,
    shell_complete=options.config_names("client"),
    help="A producer config; repeatable.",
)
@click.option(
    "--command-config",
    type=FILE,
    help="A producer properties file, for example with authentication and TLS configs.",
)
@click.option("--property", "old_property", multiple=True, type=PAIRS, help="Deprecated: --reader-property.")
@click.option("--producer-property", multiple=True, type=PAIRS, help="Deprecated: --command-property.")
@click.option("--producer.config", "producer_config", type=FILE, help="Deprecated: --command-config.")
@options.dry_run
@options.yes
@options.output
@options.presented
@options.gathered(formats=FormatOptions, tuning=TuningOptions, request=ProducerRequest)
def command(request: ProducerRequest, presentation: Presentation) -> Report:
    """Produce each line of standard input as a record.

    A dry run only validates the lines, including against their schema. It does not check that brokers accept them.
    """
    return produce.run(request, presentation)
