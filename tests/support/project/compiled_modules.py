"""The modules that the compiled build compiles."""

import tomllib

from tests.support import ROOT

_PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())
COMPILED_MODULES = _PROJECT["tool"]["hatch"]["build"]["hooks"]["custom"]["compiled-modules"]
