"""Reads a JSON Schema file, and finds the files that its `$ref`s lead to."""

import json
import os
import posixpath
import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import unquote, urljoin, urlsplit

from kcli_schemas import read_schema_file

# The start of a `$ref`, and its relative path without the fragment. JSON may escape a slash.
_RELATIVE_REFERENCE = re.compile(r'("\$ref"\s*:\s*")(?!\\?/)((?:[^"#:\\]|\\/)+)(?=["#])')
_ID = re.compile(r'"\$?id"\s*:\s*"([^"#]*)')


class JsonSchemaFiles:
    """A schema file, whose content is `text`, and those that it refers to. Raises InvalidSchema.

    A validator resolves a relative `$ref` against the `$id`, which need not match the directories. So each one that
    leads to a file is replaced with that file's URI.
    """

    def __init__(self, path: str) -> None:
        self._directory = os.path.dirname(path)
        self._paths_by_uri = dict[str, str]()
        text = read_schema_file(path)
        self._id = _id_of(text)
        self.text = self._with_file_uris(path, text)

    def referenced_text(self, uri: str) -> str | None:
        """Return the schema at the URI of a `$ref`, or None.

        A URL is tried as a path relative to the first file's `$id`, and then by its last component.
        """
        names = [self._paths_by_uri.get(uri), self._relative_to_id(uri), uri, uri.rpartition("/")[2]]
        paths = (os.path.join(self._directory, name) for name in names if name)
        path = next(filter(os.path.isfile, paths), None)
        return None if path is None else self._with_file_uris(path, read_schema_file(path))

    def _relative_to_id(self, uri: str) -> str | None:
        with suppress(ValueError):  # it is not a URI
            base, target = urlsplit(self._id), urlsplit(uri)
            if target.netloc in ("", base.netloc) and base.path.startswith("/") and target.path.startswith("/"):
                return unquote(posixpath.relpath(target.path, posixpath.dirname(base.path)))
        return None

    def _with_file_uris(self, path: str, text: str) -> str:
        own_id = _id_of(text)
        bundled_uris = {_joined(own_id, name) for name in _ID.findall(text)}

        def replaced(reference: re.Match[str]) -> str:
            name = reference[2].replace("\\/", "/")
            target = os.path.abspath(os.path.join(os.path.dirname(path), unquote(name)))
            if _joined(own_id, name) in bundled_uris or not os.path.isfile(target):
                return reference[0]
            uri = Path(target).as_uri()
            self._paths_by_uri[uri] = target
            return reference[1] + uri

        return _RELATIVE_REFERENCE.sub(replaced, text)


def _id_of(text: str) -> str:
    """Return a schema's `$id`, which draft 4 calls `id`; empty if it has none, or is invalid."""
    try:
        schema = json.loads(text)
    except ValueError, RecursionError:
        return ""
    return str(schema.get("$id", schema.get("id", ""))) if isinstance(schema, dict) else ""


def _joined(base: str, reference: str) -> str:
    try:
        # Without directories, a relative base would lose the reference's leading `..`.
        return urljoin(base, reference) if "://" in base else posixpath.normpath(reference)
    except ValueError:
        return reference
