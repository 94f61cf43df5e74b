"""The modules that the compiled build compiles."""

import tomllib
from pathlib import Path

_PROJECT = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())
COMPILED_MODULES = _PROJECT["tool"]["hatch"]["build"]["hooks"]["custom"]["compiled-modules"]
