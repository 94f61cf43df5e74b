"""A cluster in memory with a directory for files, on which manifests are applied."""

import json
from pathlib import Path

import jsonschema
import pytest

from tests.support.fake_admin.world import Script, run

SCHEMAS = Path(__file__).parents[5] / "schemas"
OUTPUT = jsonschema.Draft202012Validator(json.loads((SCHEMAS / "output/manifest.schema.json").read_text()))


class Place:
    def __init__(self, home):
        self.home, self.script = home, Script(home)
        self.world = self.script.world
        self.script("broker 1 2 3\nsteps 2")

    def write(self, text, name="kafka.yaml"):
        path = self.home / name
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(text if isinstance(text, bytes) else text.encode())

    def manifest(self, *words):
        """Run `kcli manifest`, and return standard output, standard error and the exit code."""
        return run(["manifest", *words], self.world, self.home)

    def data(self, *words):
        data = json.loads(self.manifest(*words, "--output", "json")[0])
        OUTPUT.validate(data)
        return data


@pytest.fixture
def place(tmp_path):
    return Place(tmp_path)
