"""meta.properties: which cluster and which node a log directory belongs to, and its own id.

A Java .properties file. Version 1 is KRaft's; version 0 (broker.id, maybe no cluster id) is read, never written.
Source: KIP-631, KIP-858.
"""

from datetime import UTC, datetime

from kcli_protocol import properties
from kcli_protocol.ids import RESERVED_UUIDS, DirectoryId, uuid_of, uuid_text
from kcli_protocol.values import value_class

FILE = "meta.properties"


class UnusableDirectory(Exception):
    """A log directory cannot be used as it is. The message is one line for the operator."""


class NotFormatted(UnusableDirectory):
    """The log directory has no meta.properties file."""


@value_class
class MetaProperties:
    """The contents of meta.properties. A field is None if the file lacks the property."""

    cluster_id: str | None
    node_id: int | None
    directory_id: DirectoryId | None
    version: int = 1


def parse(text: str | bytes, path: str = FILE) -> MetaProperties:
    """Parse the contents of meta.properties. Raises UnusableDirectory, with `path` in the message."""
    try:
        fields = properties.parse_to_dict(text)
        version = _number(fields.get("version", "0"), "Invalid meta.properties version string '{}'")
        if version not in (0, 1):
            raise ValueError(f"Unknown meta.properties version number {version}")
        node = fields.get("node.id", fields.get("broker.id"))
        directory = fields.get("directory.id")
        if version == 1:
            missing = [name for name in ("cluster.id", "node.id") if name not in fields]
            if missing:
                raise ValueError(f"{missing[0]} was not found.")
        directory_id = uuid_of(directory) if directory else None
        if directory_id is not None and directory_id.int < RESERVED_UUIDS:
            raise ValueError(f"directory.id {directory} is a reserved one")
        return MetaProperties(
            fields.get("cluster.id"),
            _number(node, "Unable to read node.id as a base-10 number") if node is not None else None,
            DirectoryId(directory_id) if directory_id is not None else None,
            version,
        )
    except ValueError as error:
        raise UnusableDirectory(f"Cannot read {path}: {str(error).rstrip('.')}.") from error


def _number(text: str, error_template: str, base: int = 10) -> int:
    try:
        return int(text, base)
    except ValueError:
        raise ValueError(error_template.format(text)) from None


def format(meta: MetaProperties, timestamp_ms: int) -> str:
    """Format meta.properties as Java does, including the comment line with the date."""
    date = datetime.fromtimestamp(timestamp_ms / 1000, UTC).strftime("%a %b %d %H:%M:%S UTC %Y")
    fields = {"node.id": meta.node_id, "directory.id": None, "version": meta.version, "cluster.id": meta.cluster_id}
    if meta.directory_id is not None:
        fields["directory.id"] = uuid_text(meta.directory_id)
    lines = (f"{name}={_escape(str(value))}\n" for name, value in fields.items() if value is not None)
    return f"#\n#{date}\n" + "".join(lines)


_ESCAPES = {"\\": "\\\\", "=": "\\=", ":": "\\:", "#": "\\#", "!": "\\!", "\t": "\\t", "\n": "\\n", "\r": "\\r"}


def _escape(value: str) -> str:
    text = "".join(_ESCAPES.get(c, c if " " <= c <= "~" else f"\\u{ord(c):04X}") for c in value)
    return "\\" + text if text.startswith(" ") else text
