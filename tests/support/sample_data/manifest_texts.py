"""Reads manifests from strings."""

import json

import jsonschema

from kcli.manifests import yaml_nodes
from kcli.manifests.configs_catalog import catalog
from kcli.manifests.plan.reading import read_manifest
from tests.support import ROOT

SCHEMA = jsonschema.Draft202012Validator(json.loads((ROOT / "schemas/manifest.schema.json").read_text()))


def read(*texts, **environment):
    sources = [yaml_nodes.parse(text, f"{number}.yaml") for number, text in enumerate(texts, 1)]
    return read_manifest(sources, environment, catalog())
