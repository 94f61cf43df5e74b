"""JSON schemas, of the drafts 4 to 2020-12."""

import orjson
from jsonschema.exceptions import best_match
from jsonschema.validators import Draft7Validator, validator_for

from kcli_schemas import InvalidSchema, json_text
from kcli_server.schema_registry.formats import Incompatibility, Source, Style
from kcli_server.schema_registry.formats.json_comparison import Comparison
from kcli_server.schema_registry.formats.json_constraints import load

_TOLERATED = ("uniqueItems", "minItems")  # a name that is required twice, an empty enum: these change no meaning


def write(source: Source, style: Style) -> str:
    _check(source)
    document = json_text.parse(source.text, parse_number=orjson.Fragment)  # numbers keep all their digits
    try:
        return orjson.dumps(document, option=orjson.OPT_SORT_KEYS if style is Style.NORMALIZED else 0).decode()
    except orjson.JSONEncodeError as error:
        raise InvalidSchema(str(error)) from error


def _check(source: Source) -> None:
    document = json_text.parse(source.text)
    if not isinstance(document, dict | bool):
        raise InvalidSchema("A JSON schema is an object, true or false")
    draft_name = document.get("$schema") if isinstance(document, dict) else None
    try:
        draft = validator_for({"$schema": str(draft_name)}, default=Draft7Validator)
    except ValueError as malformed:
        raise InvalidSchema(f'"$schema" is not a URI: {malformed}') from malformed
    errors = draft(draft.META_SCHEMA).iter_errors(document)
    if error := best_match(error for error in errors if error.validator not in _TOLERATED):
        raise InvalidSchema(f"#/{'/'.join(map(str, error.absolute_path))}: {error.message}")
    load(source).check_references()


def incompatibilities(reader: Source, writer: Source, *, lenient: bool) -> list[Incompatibility]:
    return [
        Incompatibility(kind, f"{problem} (path '#/{'/'.join(path)}')")
        for kind, path, problem in Comparison(lenient=lenient).conflicts(load(reader), load(writer))
    ]
