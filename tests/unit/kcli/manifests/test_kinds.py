"""The kinds of resources agree with the steps and the schemas, so that a new kind cannot be added by halves."""

import json
from pathlib import Path

import pytest

from kcli.manifests.kinds import KINDS, SCOPE_KEYS
from kcli.manifests.model import Step
from kcli.manifests.plan.reading import KEYS

SCHEMAS = Path(__file__).parents[4] / "schemas"


def enums_with(value, schema):
    """All enumerations in a schema that have this value."""
    if isinstance(schema, dict) and value in schema.get("enum", ()):
        yield schema["enum"]
    for child in schema.values() if isinstance(schema, dict) else schema if isinstance(schema, list) else ():
        yield from enums_with(value, child)


def test_each_step_belongs_to_one_kind():
    assert sorted(step for kind in KINDS.values() for step in kind.activities) == [*Step]


def test_the_schema_of_manifests_has_each_kind_and_its_lists_in_manages():
    properties = json.loads((SCHEMAS / "manifest.schema.json").read_text())["properties"]
    assert {*properties} == {*KEYS}
    assert {*properties["manages"]["properties"]} == {*SCOPE_KEYS}


@pytest.mark.parametrize("name", ["journal-manifest", "output/manifest"])
def test_the_schemas_of_the_journal_and_the_output_have_each_kind(name):
    schema = json.loads((SCHEMAS / f"{name}.schema.json").read_text())
    assert {tuple(sections) for sections in enums_with("topics", schema)} == {tuple(KINDS)}
