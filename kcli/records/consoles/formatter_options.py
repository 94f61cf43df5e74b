"""The formatter that the options of a console consumer select, with the decoding of keys and values."""

from collections.abc import Callable, Mapping

from kcli.client.connection import Connection, properties
from kcli.command_line import confluent_scripts
from kcli.command_line.console_properties import FORMATTER_PROPERTIES
from kcli.errors import ConfigurationError, Failure
from kcli.presentation import Presentation
from kcli.printing import USUAL_COLUMNS, print_message, terminal_columns
from kcli.records.consoles import format_options
from kcli.records.consoles.decoding_formatter import DecodingFormatter, SchemaIds
from kcli.records.consoles.format_options import FormatOptions
from kcli.records.consoles.options import PrintingOptions
from kcli.records.plan import console as plan
from kcli.records.render import console as render
from kcli.records.serialization import KEY, VALUE, Notation, formats
from kcli.records.serialization.decoder import record_decoder
from kcli.records.serialization.formats import Format

PRINT_IDS = "print.schema.ids"
ID_SEPARATOR = "schema.id.separator"
PROTO_NAMES = "preserve.json.field.name"
VERBOSE_PROPERTIES = {f"print.{field}": "true" for field in ("timestamp", "partition", "offset", "headers", "key")}
KNOWN_PROPERTIES = (*FORMATTER_PROPERTIES, PRINT_IDS, ID_SEPARATOR, PROTO_NAMES)


def create_formatter(
    printing: PrintingOptions,
    connection: Connection,
    topic: str | None,
    presentation: Presentation,
    *,
    starts_at_time: bool = False,
) -> DecodingFormatter:
    """The formatter that the options select. Raises UsageError, ConfigurationError.

    topic           the topic that is read, if there is only one; schema subjects may be named after it
    starts_at_time  whether the user specified a time as --offset
    """
    texts = _properties(printing)
    named = printing.formats._replace(value_schema=printing.schema or printing.formats.value_schema)
    connection = format_options.take_registry_configs(connection, texts)
    is_confluents = printing.formatter in confluent_scripts.FORMATTERS
    notation = Notation.READABLE
    if is_confluents:
        connection = format_options.with_confluents_default(connection)
        notation = Notation.CONFLUENT_PROTO_NAMES if plan.is_true(texts.get(PROTO_NAMES, "")) else Notation.CONFLUENT
    has_own_layout = bool(texts) or printing.format is not None or printing.formatter != render.DEFAULT
    formatter: render.Formatter
    if presentation.is_terminal_view and not has_own_layout:
        from kcli.records.render.record_view import RecordView  # scripts never need it

        formatter = RecordView(terminal_columns() or USUAL_COLUMNS, shows_topic=topic is None)
    else:
        # A user at a terminal gets readable times; programs get what Kafka's tool prints.
        dates = presentation.is_terminal and (starts_at_time or printing.verbose)
        formatter = _formatter(printing, render.DEFAULT if is_confluents else printing.formatter, texts, dates=dates)
    has_deserializers = isinstance(formatter, render.Text)
    chosen = {part: _format(part, named, topic, texts if has_deserializers else {}) for part in (KEY, VALUE)}
    decoder = record_decoder(connection, chosen[KEY], chosen[VALUE], notation=notation, on_outage=_report_outage)
    for part, (name, schema_file, *_) in chosen.items():
        if name in ("avro", "protobuf") and schema_file is None and not decoder.has_registry:
            advice = f"Add --{part}-schema FILE, or configure a registry: kcli context set NAME --schema-registry URL."
            raise ConfigurationError(
                f"--{part}-format {name} needs a schema, but no schema registry is configured", advice
            )
    schema_ids = SchemaIds(texts.get(ID_SEPARATOR, "\t").encode(), texts.get("null.literal", "null").encode())
    prints_ids = has_deserializers and plan.is_true(texts.get(PRINT_IDS, ""))
    escape: Callable[[bytes], bytes] | None = None
    if printing.prints_json and presentation.is_terminal:
        escape = render.escape_json
    elif presentation.is_terminal_view and printing.format is None:  # a template may have colors on purpose
        escape = render.escape_controls
    prints_null = has_deserializers and "null.literal" not in texts
    return DecodingFormatter(
        formatter,
        decoder,
        schema_ids if prints_ids else None,
        escape=escape,
        has_hints=presentation.is_terminal and not presentation.is_script,
        base64_parts=[part for part in chosen if prints_null and chosen[part].name == "base64"],
    )


def _properties(printing: PrintingOptions) -> dict[str, str]:
    texts = properties.load(printing.formatter_config) if printing.formatter_config else {}
    for part, deserializer in ((KEY, printing.key_deserializer), (VALUE, printing.value_deserializer)):
        if deserializer:
            texts[f"{part}.deserializer"] = deserializer
    texts |= properties.parse_pairs((*printing.formatter_property, *printing.old_property))
    # Confluent's deserializers are dropped, since they do what kcli does by default.
    return {name: text for name, text in texts.items() if text not in confluent_scripts.DESERIALIZERS}


def _format(part: str, named: FormatOptions, topic: str | None, texts: Mapping[str, str]) -> Format:
    """Return the format of keys or values. If a Kafka deserializer is configured, it receives the raw bytes."""
    chosen = format_options.chosen_format(part, named, topic)
    if not texts.get(f"{part}.deserializer"):
        return chosen
    if chosen.subject is not None or chosen.name not in (formats.AUTOMATIC, formats.BYTES):
        raise ConfigurationError(
            f"--{part}-format and {part}.deserializer both specify a format", "Use only one of them."
        )
    return Format(formats.BYTES)


def _formatter(
    printing: PrintingOptions, class_name: str, texts: Mapping[str, str], *, dates: bool
) -> render.Formatter:
    if printing.prints_json:
        return render.Json()
    if printing.format is not None:
        from kcli.records.render.record_template import Template  # few runs need it

        template = Template(printing.format)
        for warning in template.warnings:
            print_message(warning)
        return template
    if printing.verbose:
        texts = {**VERBOSE_PROPERTIES, **texts}
    formatter = render.formatter(class_name, texts, print_message, _read_coordinator, dates=dates)
    if isinstance(formatter, render.Text):
        for warning in plan.property_warnings("formatter", texts, KNOWN_PROPERTIES):
            print_message(warning)
    return formatter


def _report_outage(failure: Failure) -> None:
    print_message(
        "\n".join((f"{failure.message.rstrip('.')}. Records with a schema are printed as bytes.", *failure.lines[1:]))
    )


def _read_coordinator(schema: str, key: bytes, value: bytes | None) -> render.CoordinatorRecord | None:
    from kcli.logs.internal_records import coordinator_records  # few runs need it

    record = coordinator_records.read_coordinator_record(schema, key, value)
    return record and record.with_status_name()
