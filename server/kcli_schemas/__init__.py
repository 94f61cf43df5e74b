"""Schemas as registries keep them, for both programs: the text of Avro; `.proto` text to descriptors, and back."""

MAX_SCHEMA_BYTES = 16 << 20


class InvalidSchema(ValueError):
    """A schema that cannot be used. The text is one line, and names the place if it is known."""


def read_schema_file(path: str) -> str:
    """Raises InvalidSchema."""
    import json  # it recognises UTF-16, which Windows' editors write

    try:
        with open(path, "rb") as file:
            data = file.read(MAX_SCHEMA_BYTES + 1)
    except OSError as error:
        raise InvalidSchema(f"it cannot be read: {error.strerror}") from error
    if len(data) > MAX_SCHEMA_BYTES:
        raise InvalidSchema(f"it is larger than {MAX_SCHEMA_BYTES >> 20} MB")
    return data.decode(json.detect_encoding(data), "replace")
