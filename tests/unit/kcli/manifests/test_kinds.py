"""The manifest resource kinds agree with the steps and the schemas, so that a new kind cannot be added incompletely."""

import json
from pathlib import Path

import pytest

from kcli.manifests.kinds import KINDS, SCOPE_KEYS
from kcli.manifests.model import Step
from kcli.manifests.plan.reading import KEYS

SCHEMAS = Path(__file__).parents[4] / "schemas"


def enums_with(value, schema):
    """Yield all enums in a JSON schema that have this value."""
    if isinstance(schema, dict) and value in schema.get("enum", ()):
        yield schema["enum"]
    for child in schema.values() if isinstance(schema, dict) else schema if isinstance(schema, list) else ():
        yield from enums_with(value, child)


def test_each_step_of_applying_a_manifest_belongs_to_exactly_one_resource_kind():
    assert sorted(step for kind in KINDS.values() for step in kind.activities) == [*Step]


def test_manifest_json_schema_lists_the_same_keys_as_the_code():
    properties = json.loads((SCHEMAS / "manifest.schema.json").read_text())["properties"]
    assert {*properties} == {*KEYS}
    assert {*properties["manages"]["properties"]} == {*SCOPE_KEYS}


@pytest.mark.parametrize("name", ["journal-manifest", "output/manifest"])
def test_journal_and_output_schemas_list_every_resource_kind(name):
    schema = json.loads((SCHEMAS / f"{name}.schema.json").read_text())
    assert {tuple(sections) for sections in enums_with("topics", schema)} == {tuple(KINDS)}
