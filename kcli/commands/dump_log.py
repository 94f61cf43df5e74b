"""kcli dump-log: show the contents of a partition's files (bin/kafka-dump-log.sh)."""

import os
import re
import sys
from collections.abc import Mapping
from typing import Any, NamedTuple

import click

from kcli.command_line import options
from kcli.command_line.option_types import FILES, INT, SIZE_TEXT
from kcli.errors import FAILED, SUCCESS, ConfigurationError, Failure
from kcli.logs import content_formats, index_dumps, indexes, segment_json, segment_text
from kcli.logs.batches import read_batches
from kcli.logs.index_dumps import AddLine, IndexFindings
from kcli.logs.open_files import open_file
from kcli.printing import print_message
from kcli.text import quantities

EXAMPLES = """
    kcli dump-log --files orders-0/00000000000000000000.log --print-data-log
    kcli dump-log --files 00000000000000000000.index,00000000000000000000.timeindex
    kcli dump-log --files __consumer_offsets-7/00000000000000000000.log --offsets-decoder
    kcli dump-log --files __cluster_metadata-0/00000000000000000000.log --cluster-metadata-decoder
    kcli dump-log --files orders-0/00000000000000000000.log --output json | jq .value
"""
PURPOSE = (
    "This tool helps to parse a log file and dump its contents to the console, useful for debugging a seemingly "
    "corrupt log segment."
)
ALL_BYTES = 2**31 - 1
MAX_MESSAGE_BYTES = 5 << 20
TEXT = (content_formats.STRING, content_formats.STRING)
BOOTSTRAP = "bootstrap.checkpoint"
CHECKPOINT = re.compile(r"(\d{20})-(\d{10})\.checkpoint")
EXTENSIONS = (".log", ".checkpoint", ".index", ".timeindex", ".txnindex", ".snapshot")
KINDS = f"{', '.join(EXTENSIONS[:-1])} and {EXTENSIONS[-1]}"


class DumpRequest(NamedTuple):
    """The options of `kcli dump-log`. Numbers are strings, because Kafka's tool parses them only when needed."""

    print_data_log: bool
    deep_iteration: bool
    skip_record_metadata: bool
    max_bytes: str | None
    verify_index_only: bool
    index_sanity_check: bool
    max_message_size: str | None
    key_decoder_class: str | None
    value_decoder_class: str | None
    offsets_decoder: bool
    transaction_log_decoder: bool
    cluster_metadata_decoder: bool
    remote_log_metadata_decoder: bool
    share_group_state_decoder: bool

    def decoder(self) -> str | None:
        """Return the name of the selected decoder. If several are selected, use the precedence of Kafka's tool."""
        flags = {
            "offsets-decoder": self.offsets_decoder,
            "transaction-log-decoder": self.transaction_log_decoder,
            "cluster-metadata-decoder": self.cluster_metadata_decoder,
            "remote-log-metadata-decoder": self.remote_log_metadata_decoder,
            "share-group-state-decoder": self.share_group_state_decoder,
        }
        return next((name for name, is_set in flags.items() if is_set), None)


def check_options(given_options: options.GivenOptions) -> None:
    given_options.need("files")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--files", name="FILE"),
    kafka=options.KafkaTool(purpose=PURPOSE),
)
@click.option("--files", type=FILES, help=f"The {KINDS} files to dump.")
@click.option("--print-data-log", is_flag=True, help="Show keys and values. Decoders imply this.")
@click.option(
    "--deep-iteration", is_flag=True, help="Show each record, not only batches. --print-data-log implies this."
)
@click.option("--skip-record-metadata", is_flag=True, help="Show only the key and value of each record.")
@click.option(
    "--max-bytes",
    type=SIZE_TEXT,
    metavar="BYTES",
    help="The maximum number of bytes to read from a segment. Default: all.",
)
@click.option("--verify-index-only", is_flag=True, help="Verify an index without printing its entries.")
@click.option("--index-sanity-check", is_flag=True, help="Run only the index checks that a broker runs at startup.")
@click.option(
    "--max-message-size",
    type=SIZE_TEXT,
    metavar="BYTES",
    help="The maximum batch size, for verifying an index. Default: 5242880.",
)
@click.option(
    "--key-decoder-class",
    cls=options.OptionalValue,
    bare=content_formats.STRING,
    metavar="CLASS",
    help="How to print keys: with StringDecoder (the default), IntegerDecoder, LongDecoder or DefaultDecoder.",
)
@click.option(
    "--value-decoder-class",
    cls=options.OptionalValue,
    bare=content_formats.STRING,
    metavar="CLASS",
    help="Like --key-decoder-class, for values.",
)
@click.option(
    "--output",
    type=click.Choice(["text", "json"]),
    default="text",
    help="text: Kafka's format; json: one object per line, for each record or entry. Default: text.",
)
@click.option("--offsets-decoder", is_flag=True, help="Show the records of __consumer_offsets as JSON.")
@click.option("--transaction-log-decoder", is_flag=True, help="Show the records of __transaction_state as JSON.")
@click.option("--cluster-metadata-decoder", is_flag=True, help="Show the records of the metadata log as JSON.")
@click.option("--remote-log-metadata-decoder", is_flag=True, help="Show the records of __remote_log_metadata.")
@click.option("--share-group-state-decoder", is_flag=True, help="Show the records of __share_group_state as JSON.")
@options.gathered(request=DumpRequest)
def command(files: str, output: str, request: DumpRequest) -> int:
    """Show the contents of a partition's files: batches, records, indexes, producer snapshots.

    The files are never modified, so the broker can be running.
    """
    findings = IndexFindings()
    failed = False
    add_line = _print_json if output == "json" else _print_text
    try:
        for path in _paths(files):
            add_line(f"Dumping {path}", {})
            failed |= not _dump(path, request, findings, add_line)
    finally:
        sys.stdout.buffer.flush()
    for line in findings.lines():
        print_message(line)
    if any(_extension(path) not in EXTENSIONS for path in _paths(files)):
        print_message(f"Only {KINDS} files can be dumped.")
    return FAILED if failed or findings.of_indexes else SUCCESS


def _print_text(line: str, data: Mapping[str, Any]) -> None:
    _write(f"{line}\n".encode(errors="surrogateescape"))


def _print_json(line: str, data: Mapping[str, Any]) -> None:
    import orjson

    if data:
        _write(orjson.dumps(data, option=orjson.OPT_APPEND_NEWLINE))


def _write(data: bytes) -> None:
    sys.stdout.buffer.write(data)


def _paths(files: str) -> list[str]:
    """Split the value of --files as Java does: without empty items at the end, and without redundant slashes."""
    paths = files.split(",")
    while len(paths) > 1 and not paths[-1]:
        paths.pop()
    return [re.sub("/+", "/", path).rstrip("/") or path[:1] for path in paths]


def _extension(path: str) -> str:
    """Return a file name's extension, even if the name is nothing but an extension, such as `.log`."""
    return os.path.splitext(f"_{os.path.basename(path)}")[1]


def _dump(path: str, request: DumpRequest, findings: IndexFindings, add_line: AddLine) -> bool:
    """Dump one file. Returns False for a corrupt producer snapshot. Raises Failure."""
    name = os.path.basename(path)
    mode = index_dumps.DumpMode(request.index_sanity_check, request.verify_index_only)
    match _extension(path):
        case ".log" | ".checkpoint":
            _dump_log(path, request, findings, add_line)
        case ".index":
            size = _number("max-message-size", request.max_message_size, MAX_MESSAGE_BYTES)
            index_dumps.dump_offset_index(
                path, base=_base_offset(name), mode=mode, max_message_size=size, add_line=add_line, findings=findings
            )
        case ".timeindex":
            index_dumps.dump_time_index(path, _base_offset(name), mode, add_line, findings)
        case ".txnindex":
            index_dumps.dump_transaction_index(path, add_line)
        case ".snapshot":
            try:
                index_dumps.dump_producer_snapshot(path, add_line)
            except indexes.CorruptIndex as error:
                print_message(f"{error}\n{path} is corrupt. The broker rebuilds it from the log at startup.")
                return False
        case _:
            print_message(f"Ignoring unknown file {path}")
    return True


def _dump_log(path: str, request: DumpRequest, findings: IndexFindings, add_line: AddLine) -> None:
    name = os.path.basename(path)
    text_options = _text_options(request)
    limit = _number("max-bytes", request.max_bytes, ALL_BYTES)
    add_line(_range_of_name(path), {})
    with open_file(path) as file:
        if limit < 0:
            description = f"FileRecords(size={file.size}, file={path}, start=0, end={ALL_BYTES})"
            raise ConfigurationError(f"Invalid size: {limit} in read from {description}")
        end = min(file.size, limit)
        position = 0
        text = segment_text.SegmentText(path, text_options, _write)
        try:
            for batch in read_batches(file.read, end, path):
                if add_line is _print_json:
                    for record in segment_json.record_objects(
                        batch, path, text_options.contents or content_formats.format_by_classes(*TEXT)
                    ):
                        add_line("", record)
                else:
                    text.add_batch(batch)
                position = batch.position + batch.size
        finally:
            if text.gaps:
                findings.gaps[os.path.abspath(path)] = text.gaps
    if position < end and limit == ALL_BYTES:
        problem = f"Found {end - position} invalid bytes at the end of {name}"
        if add_line is _print_json:
            print_message(problem)
        add_line(problem, {})


def _range_of_name(path: str) -> str:
    """Return a dump's heading: a segment's base offset or a snapshot's end offset, from the file name.

    Raises ConfigurationError.
    """
    name = os.path.basename(path)
    if name.endswith(".log"):
        return f"Log starting offset: {_base_offset(name)}"
    if name == BOOTSTRAP:
        return "KRaft bootstrap snapshot"
    match = CHECKPOINT.fullmatch(name)
    if not match:
        raise ConfigurationError(
            "No value present", f"{path} is not a valid snapshot file name: OFFSET-EPOCH.checkpoint."
        )
    return f"Snapshot end offset: {int(match[1])}, epoch: {int(match[2])}"


def _base_offset(name: str) -> int:
    """The offset in a segment's name. Raises ConfigurationError."""
    digits = name.split(".")[0]
    try:
        return options.LONG(digits)
    except ValueError as error:
        raise ConfigurationError(
            f'For input string: "{digits}"', "A segment file must be named after its base offset."
        ) from error


def _text_options(request: DumpRequest) -> segment_text.TextOptions:
    """How to print a log. Raises Failure."""
    decoder = request.decoder()
    classes = request.key_decoder_class, request.value_decoder_class
    shows_contents = request.print_data_log or decoder or any(classes)
    if decoder:
        contents = content_formats.DECODERS[decoder]()
    else:
        contents = content_formats.format_by_classes(*(class_name or content_formats.STRING for class_name in classes))
    return segment_text.TextOptions(
        bool(shows_contents or request.deep_iteration),
        not request.skip_record_metadata,
        contents if shows_contents else None,
    )


def _number(name: str, value: str | None, default: int) -> int:
    """The value of an option that Kafka's tool parses only when it needs it. Raises Failure."""
    if value is None:
        return default
    try:
        return INT(quantities.parse_rate(value) if value[-1:].isalpha() else value)
    except ValueError as error:
        problem = f"Cannot parse argument '{value}' of option {name}"
        raise Failure(f'{problem}\nFor input string: "{value}"', f"--{name} takes a number of bytes.") from error
