"""kcli console-producer: write lines of standard input to a topic (bin/kafka-console-producer.sh).

Lines are sent in batches while the rest is read. Unlike Kafka's tool, it exits with 1 if a record could not be sent,
and reports only the first failures one by one. With a transactional.id, which Kafka's tool does not support, all lines
are one transaction: they become visible together, or never.
"""

import shlex
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection, properties
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.command_line import confluent_scripts, invocation, options
from kcli.command_line.console_properties import PROPERTIES
from kcli.command_line.options import INT, LONG, GivenOptions
from kcli.commands.console_producer.sender import LineSender
from kcli.commands.console_producer.spellings import SPELLINGS
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.printing import print_message
from kcli.records.consoles import format_options
from kcli.records.consoles.format_options import FormatOptions
from kcli.records.plan import console as plan
from kcli.records.registry.completed_subjects import subjects_or_files
from kcli.report import Report
from kcli.text import shell_commands
from kcli.text.spelling import did_you_mean

if TYPE_CHECKING:
    from kcli.records.serialization.encoder import Encoder

CLIENT_ID = "console-producer"
LINE_READERS = ("org.apache.kafka.tools.LineMessageReader", "LineMessageReader")
EXAMPLES = """
    echo hello | kcli produce orders -k a -H env=prod -p 1
    kcli produce users -k d7 --null                            # a tombstone
    kcli produce blobs --file photo.jpg
    seq 1 1000 | kcli produce numbers --compression-codec zstd
    kcli produce orders --schema orders-value < orders.jsonl   # with a schema
    kcli produce copy --input json < printed.jsonl             # whole records
    kcli produce orders --command-property transactional.id=load < orders.txt
    kcli console-producer --topic orders --reader-property parse.key=true --reader-property key.separator=: < orders.txt
"""
PARTITIONER_CONFIGS = ("partitioner", "partitioner.class", "partitioner.ignore.keys")
WITHOUT_NUMBERS = str.maketrans("", "", "0123456789")
DEPRECATED = {
    "property": "reader-property",
    "producer-property": "command-property",
    "producer.config": "command-config",
    "max-partition-memory-bytes": "batch-size",
}


class TuningOptions(NamedTuple):
    """The command line options that map to producer configs, such as --batch-size."""

    batch_size: int | None
    max_partition_memory_bytes: int | None
    message_send_max_retries: int | None
    retry_backoff_ms: int | None
    timeout: int | None
    request_required_acks: str | None
    request_timeout_ms: int | None
    metadata_expiry_ms: int | None
    max_block_ms: int | None
    max_memory_bytes: int | None
    socket_buffer_size: int | None
    compression_codec: str | None


class ProducerRequest(NamedTuple):
    """The options of `kcli console-producer`."""

    topic: str
    bootstrap_server: str | None
    key: str | None
    header: tuple[str, ...]
    partition: int | None
    value: str | None
    file: str | None
    null: bool
    sync: bool
    input: str
    ignore_partitions: bool
    schema: str | None
    skip_message_on_error: bool
    print_offsets: bool
    dry_run: bool
    line_reader: str
    reader_config: str | None
    reader_property: tuple[str, ...]
    old_property: tuple[str, ...]
    command_config: str | None
    producer_config: str | None
    command_property: tuple[str, ...]
    producer_property: tuple[str, ...]
    formats: FormatOptions
    tuning: TuningOptions


def check_options(given: GivenOptions) -> None:
    """Validate the options in the same order as Kafka's tool."""
    given.need("topic")
    for old, new in DEPRECATED.items():
        if given.has(new) and given.has(old) and new != "batch-size":
            raise UsageError(f"Options --{new} and --{old} cannot be specified together.")
    if given.has("ignore-partitions") and given.values("input")[-1:] != ["json"]:
        raise UsageError("--ignore-partitions requires --input json")
    given.exclude(("value", "file", "null"))
    given.forbid("partition", "ignore-partitions")
    if given.has("null") and not given.has("key"):
        raise UsageError("--null needs the key that the tombstone deletes", "Add --key KEY.")
    # If the output is data, notices go to standard error.
    for old, new in DEPRECATED.items():
        if given.has(old) and not options.is_short_form_on_terminal():
            until = "in a future version" if new != "batch-size" else "in Apache Kafka 5.0"
            given.print_deprecation(f"Warning: --{old} is deprecated and will be removed {until}. Use --{new} instead.")


def _explain_values(words: Sequence[str]) -> str:
    return f"To send a record: --value {shlex.quote(' '.join(words[1:]))}"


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
@click.option("--bootstrap-server", metavar="HOST:PORT,...", help=options.BOOTSTRAP_HELP)
@click.option("--key", metavar="TEXT", help="The key of every record. Default: none.")
@click.option("--header", metavar="NAME=VALUE", multiple=True, help="A header of every record; repeatable.")
@click.option(
    "--partition",
    type=click.IntRange(0),
    metavar="N",
    help="The partition of every record. Default: chosen by the partitioner.",
)
@click.option("--value", metavar="TEXT", help="Send one record with this value, instead of reading standard input.")
@click.option("--file", metavar="FILE", help="Send one record whose value is this whole file.")
@click.option("--null", is_flag=True, help="Send a tombstone (a null value) for --key, to the key's partition.")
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
@click.option("--batch-size", type=INT, metavar="BYTES", help="The maximum size of a batch. Default: 16384.")
@click.option(
    "--timeout", type=LONG, metavar="MS", help="How long a batch waits for more records (linger.ms). Default: 1000."
)
@click.option(
    "--message-send-max-retries", type=INT, metavar="N", help="The maximum number of retries per batch. Default: 3."
)
@click.option("--retry-backoff-ms", type=LONG, metavar="MS", help="The backoff before a retry. Default: 100.")
@click.option("--request-timeout-ms", type=INT, metavar="MS", help="The request timeout. Default: 1500.")
@click.option(
    "--max-block-ms", type=LONG, metavar="MS", help="How long to wait for metadata or memory. Default: 60000."
)
@click.option(
    "--max-memory-bytes",
    type=LONG,
    metavar="BYTES",
    help="The buffer size for unsent records (buffer.memory). Default: 33554432.",
)
@click.option("--metadata-expiry-ms", type=LONG, metavar="MS", help="How often to refresh metadata. Default: 300000.")
@click.option(
    "--socket-buffer-size", type=INT, metavar="BYTES", help="The TCP send buffer size. Default: the system's."
)
@click.option("--max-partition-memory-bytes", type=INT, metavar="BYTES", help="Deprecated: --batch-size.")
@click.option(
    "--reader-property",
    multiple=True,
    metavar="KEY=VALUE",
    shell_complete=options.config_names("reader"),
    help="A line reader property; repeatable: "
    "parse.key, key.separator (a tab), parse.headers, headers.delimiter (a tab), "
    "headers.separator (,), headers.key.separator (:), null.marker, ignore.error, line.ending (lf, which keeps all "
    "other bytes, or crlf; default: either of them, or a carriage return).",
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
@click.option("--reader-config", metavar="FILE", help="A file of line reader properties.")
@click.option(
    "--line-reader", metavar="CLASS", default=LINE_READERS[0], help=f"{LINE_READERS[0]}, or one of Confluent's."
)
@click.option(
    "--command-property",
    multiple=True,
    metavar="KEY=VALUE",
    shell_complete=options.config_names("client"),
    help="A producer config; repeatable.",
)
@click.option(
    "--command-config",
    metavar="FILE",
    help="A producer properties file, for example with authentication and TLS configs.",
)
@click.option("--property", "old_property", multiple=True, metavar="KEY=VALUE", help="Deprecated: --reader-property.")
@click.option("--producer-property", multiple=True, metavar="KEY=VALUE", help="Deprecated: --command-property.")
@click.option("--producer.config", "producer_config", metavar="FILE", help="Deprecated: --command-config.")
@options.dry_run
@options.output
@options.gathered(formats=FormatOptions, tuning=TuningOptions, request=ProducerRequest)
def command(request: ProducerRequest) -> Report:
    """Produce each line of standard input as a record.

    A dry run only validates the lines, including against their schema. It does not check that brokers accept them.
    """
    if request.line_reader not in (*LINE_READERS, *confluent_scripts.READERS):
        raise ConfigurationError(
            request.line_reader, f"Choose from {', '.join((LINE_READERS[0], *confluent_scripts.READERS))}."
        )
    connection = options.connect_to(
        request.bootstrap_server,
        request.command_config or request.producer_config,
        (*request.command_property, *request.producer_property),
    )
    connection = connection._replace(configs=producer_configs(connection.configs, request.tuning))
    config = ProducerConfig.of(connection.configs, transactions=True)
    value = _single_value(request, config)
    if not request.dry_run:
        guard.approve_change(connection)
        if options.is_short_form_on_terminal() and not invocation.current().given.has("yes"):
            _reject_mistyped_topic(connection, request.topic)
    texts = (properties.load(request.reader_config) if request.reader_config else {}) | {"topic": request.topic}
    texts |= properties.parse_pairs((*request.reader_property, *request.old_property))
    registry_connection = format_options.take_registry_configs(connection, texts)
    encoders = _encoders(request, texts, registry_connection)
    parser = _parser(request, texts, encoders, registry_connection)
    sender = LineSender(
        texts["topic"],
        parser,
        request.sync,
        single_value=value,
        partition=request.partition,
        key_partitions=_tombstone_partitions(request, connection, texts["topic"], parser),
        skips_invalid=request.skip_message_on_error,
        prints_offsets=request.print_offsets,
        reports_json=options.output_format() == "json",
        has_schema_ids=any(encoder.prefix or encoder.header for encoder in encoders.values()),
    )
    return sender.check() if request.dry_run else sender.run(connection, config)


def _tombstone_partitions(
    request: ProducerRequest, connection: Connection, topic: str, parser: plan.LineParser
) -> Sequence[int]:
    """Return the partitions that contain the key of a --null tombstone, unless a partition or partitioner is chosen."""
    is_chosen = request.partition is not None or not connection.configs.keys().isdisjoint(PARTITIONER_CONFIGS)
    if not request.null or request.dry_run or is_chosen:
        return ()
    from kcli.commands.console_producer import key_search  # few runs send a tombstone

    tombstone = parser.parse(b"", 1)
    key = tombstone.key if tombstone else None  # as it is serialized
    assert key is not None, "--null needs --key"
    return key_search.tombstone_partitions(connection, topic, key)


def _single_value(request: ProducerRequest, config: ProducerConfig) -> bytes | None:
    """Return the value given by --value, --file or --null, or None to read standard input.

    Raises ConfigurationError.
    """
    if request.value is not None:
        return request.value.encode()
    if request.file is None:
        return b"" if request.null else None
    try:
        with open(request.file, "rb") as file:
            content = file.read(config.max_request + 1)
    except OSError as error:
        raise ConfigurationError(f"Cannot read {request.file}: {error.strerror}") from error
    if len(content) > config.max_request:
        raise ConfigurationError(
            f"{request.file} is larger than max.request.size, {config.max_request} bytes",
            f"For one record per line, use < {shell_commands.quoted(request.file)}. For one large record, increase it "
            "with --command-property, and increase the topic's max.message.bytes.",
        )
    return content


def _reject_mistyped_topic(connection: Connection, topic: str) -> None:
    """Raise Failure if the topic does not exist but resembles an existing topic, since brokers might create it.

    Names that differ only in their numbers, such as test-1 and test-2, are not treated as typos.
    """
    with options.open_admin(connection) as admin:
        names = [listed.name for listed in admin.list_topics()]
    if topic in names:
        return
    stem = topic.translate(WITHOUT_NUMBERS)
    if suggestion := did_you_mean(topic, (name for name in names if name.translate(WITHOUT_NUMBERS) != stem)):
        raise Failure(f"Topic {topic} does not exist", f"{suggestion} To produce to a new topic, add --yes.")


def _encoders(request: ProducerRequest, texts: Mapping[str, str], connection: Connection) -> "Mapping[str, Encoder]":
    """The encoders of keys and values; warns of properties without effect. Raises Failure."""
    if request.line_reader in confluent_scripts.READERS:
        from kcli.commands.console_producer import confluent_reader
        from kcli.records.registry import discovery

        _warn_of_properties(texts, (*PROPERTIES, *confluent_reader.PROPERTIES, *confluent_reader.UNSUPPORTED))
        registry = discovery.require_registry(format_options.with_confluents_default(connection))
        return confluent_reader.ConfluentReader(
            confluent_scripts.READERS[request.line_reader], texts, registry
        ).encoders()
    _warn_of_properties(texts, PROPERTIES)
    if request.schema is None and all(option is None for option in request.formats):
        return {}
    from kcli.commands.console_producer import encoding  # most runs send bytes

    return encoding.encoders_of(request.formats, request.schema, texts["topic"], connection)


def _warn_of_properties(texts: Mapping[str, str], known: Collection[str]) -> None:
    for complaint in plan.property_warnings("reader", texts, known):
        print_message(complaint)


def _parser(
    request: ProducerRequest, texts: Mapping[str, str], encoders: "Mapping[str, Encoder]", connection: Connection
) -> plan.LineParser:
    text_parser = plan.RecordParser({"parse.key": str("key" in encoders and request.key is None), **texts})
    if request.key is not None and (text_parser.parse_key or request.input == "json"):
        conflicting = "parse.key=true" if text_parser.parse_key else "--input json"
        raise UsageError(
            f"--key sets the key of all records, but {conflicting} reads a key from each line", "Use only one of them."
        )
    is_single = request.value is not None or request.file is not None or request.null
    if is_single and (not text_parser.plain or request.input == "json"):
        raise UsageError(
            "--value, --file and --null specify a single value, which is not parsed",
            "Pass lines that have keys, headers or whole records on standard input.",
        )
    parser: plan.LineParser = text_parser
    if request.input == "json":
        from kcli.commands.console_producer.schema_check import SchemaCheck
        from kcli.records.plan.json_records import JsonRecordParser

        as_json = [part for part, encoder in encoders.items() if not encoder.is_text]
        parser = JsonRecordParser(
            keeps_partitions=not request.ignore_partitions,
            encoded=as_json,
            check_schemas=SchemaCheck(connection, texts["topic"], encoders).warnings,
        )
    if request.key is not None or request.header or request.partition is not None:
        parser = plan.FixedPartsParser(
            parser, request.key, request.header, partition=request.partition, is_null=request.null
        )
    if not encoders:
        return parser
    from kcli.commands.console_producer.encoding import EncodingParser

    return EncodingParser(parser, encoders)


def producer_configs(configs: Mapping[str, str], tuning: TuningOptions) -> dict[str, str]:
    """Return the producer configs with Kafka's precedence: an option, then the file or a property, then the default."""
    merged = {"client.id": CLIENT_ID} | dict(configs)
    for name, typed, default in (
        ("batch.size", tuning.batch_size, 16384),
        ("retries", tuning.message_send_max_retries, 3),
        ("retry.backoff.ms", tuning.retry_backoff_ms, 100),
        ("linger.ms", tuning.timeout, 1000),
        ("acks", tuning.request_required_acks, "-1"),
        ("request.timeout.ms", tuning.request_timeout_ms, 1500),
        ("metadata.max.age.ms", tuning.metadata_expiry_ms, 300000),
        ("max.block.ms", tuning.max_block_ms, 60000),
        ("buffer.memory", tuning.max_memory_bytes, 33554432),
        # Kafka's default of 102400 would only slow it down.
        ("send.buffer.bytes", tuning.socket_buffer_size, -1),
        ("compression.type", tuning.compression_codec, "none"),
    ):
        merged[name] = merged.get(name, str(default)) if typed is None else str(typed)
    if tuning.max_partition_memory_bytes is not None:
        merged["batch.size"] = str(tuning.max_partition_memory_bytes)
    return merged
