"""The two ends of `kcli consume --json | kcli produce --input json`, without a cluster."""

from kcli.client.connection import Connection
from kcli.commands.console_producer.line_format import read_line_format
from kcli.records.consoles.decoding_formatter import DecodingFormatter
from kcli.records.registry.directory import SchemaDirectory
from kcli.records.render.console import Json
from kcli.records.serialization.decoder import RecordDecoder
from tests.support.running.parsing import parse_request


def consumed_lines(records, schemas=None, **formats):
    """Return the consumer's line of JSON for each record. `formats` are `key_format` and `value_format`."""
    formatter = DecodingFormatter(Json(), RecordDecoder(lambda: schemas, **formats))
    return formatter.records("t", 0, False, formatter.decoded(records, "t")).splitlines()


def produced_records(lines, options, registry_url=""):
    """Return the records that the producer makes of lines of JSON, and its warnings."""
    connection = Connection((), {"schema.registry.url": registry_url})
    parser = read_line_format(parse_request(f"produce t --input json {options}"), connection, 1 << 20).parser
    records = [parser.parse(line, number) for number, line in enumerate(lines, 1)]
    return records, [warning for record in records for warning in record.warnings]


def saved_registry(schemas, path):
    """Save MemorySchemas in a directory, and return its URL."""
    directory = SchemaDirectory(str(path))
    for version in schemas.versions:
        directory.add(version)
    directory.save()
    return path.as_uri()
