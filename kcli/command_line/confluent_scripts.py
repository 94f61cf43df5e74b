"""The console scripts of Confluent's Schema Registry: each is Kafka's console tool with one of Confluent's classes.

kafka-avro-console-consumer ...    is    kcli console-consumer --formatter io.confluent...AvroMessageFormatter ...
"""

from collections.abc import Sequence

_PACKAGE = "io.confluent.kafka."
# By the word in a script's name: the schema type, and the prefix of the Java class names.
_KINDS = {
    "avro": ("AVRO", f"{_PACKAGE}formatter.AvroMessage"),
    "json-schema": ("JSON", f"{_PACKAGE}formatter.json.JsonSchemaMessage"),
    "protobuf": ("PROTOBUF", f"{_PACKAGE}formatter.protobuf.ProtobufMessage"),
}
FORMATTERS = tuple(f"{prefix}Formatter" for _, prefix in _KINDS.values())
READERS = {f"{prefix}Reader": schema_type for schema_type, prefix in _KINDS.values()}
DESERIALIZERS = (
    f"{_PACKAGE}serializers.KafkaAvroDeserializer",
    f"{_PACKAGE}serializers.json.KafkaJsonSchemaDeserializer",
    f"{_PACKAGE}serializers.protobuf.KafkaProtobufDeserializer",
)
# By script name without `kafka-`: the kcli command, the option that specifies the Java class, and the class.
COMMANDS = {
    f"{kind}-{command}": (command, option, prefix + ending)
    for kind, (_, prefix) in _KINDS.items()
    for command, option, ending in (
        ("console-consumer", "--formatter", "Formatter"),
        ("console-producer", "--line-reader", "Reader"),
    )
}
FILES = tuple(f"kafka-{name}" for name in COMMANDS)


def command_line(name: str, arguments: Sequence[str]) -> list[str]:
    """Translate the arguments of one of Confluent's console scripts (a key of COMMANDS) to a kcli command line."""
    command, option, class_name = COMMANDS[name]
    names_class = any(word.partition("=")[0] == option for word in arguments)
    return [command, *arguments] if names_class or not arguments else [command, option, class_name, *arguments]
