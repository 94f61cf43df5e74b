"""The names of the properties of the console producer's reader, and of the console consumer's formatter."""

PROPERTIES = (
    "topic",
    "parse.key",
    "key.separator",
    "parse.headers",
    "headers.delimiter",
    "headers.separator",
    "headers.key.separator",
    "null.marker",
    "ignore.error",
    "line.ending",
)
FORMATTER_PROPERTIES = (
    *("print.key", "print.value", "print.headers", "print.timestamp", "print.partition", "print.offset"),
    *("print.delivery", "print.epoch", "key.separator", "line.separator", "headers.separator", "null.literal"),
    *(f"{part}.deserializer" for part in ("key", "value", "headers")),
)
