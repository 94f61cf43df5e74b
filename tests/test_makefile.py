"""How make creates .venv. Shell scripts stand in for the interpreters, so that nothing is installed."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support import ROOT

PYTHON = """#!/bin/sh
case "$1 $2" in
    "-m venv") mkdir -p .venv/bin; cp "$0" .venv/bin/python; {venv};;
    "-m pip") {pip};;
esac
"""
pytestmark = pytest.mark.skipif(shutil.which("make") is None, reason="There is no make here")


@pytest.fixture
def install(tmp_path):
    """Returns whether make succeeds with an interpreter whose venv and pip end with these commands."""
    for name in ("Makefile", "pyproject.toml", "constraints.txt", ".python-version"):
        shutil.copy(ROOT / name, tmp_path)

    def run(*variables, venv="true", pip="true"):
        (tmp_path / "python").write_text(PYTHON.format(venv=venv, pip=pip))
        (tmp_path / "python").chmod(0o755)
        args = ["make", ".venv/bin/.installed", "PYTHON=./python", *variables]
        return subprocess.run(args, cwd=tmp_path, env={"PATH": os.environ["PATH"]}, check=False).returncode == 0

    return run


@pytest.mark.parametrize("failure", [{"venv": "false", "pip": "false"}, {"pip": "false"}, {"pip": "kill $PPID"}])
def test_another_python_works_after_a_failed_first_installation(install, failure):
    assert not install(**failure)
    assert install()


def test_an_environment_of_the_user_is_never_removed(install, tmp_path, capfd):
    own_file = tmp_path / ".venv" / "own"
    own_file.parent.mkdir()
    own_file.touch()
    assert not install(pip="false")
    assert not install(pip="false")
    assert own_file.exists()
    assert "move .venv away" in capfd.readouterr().err


@pytest.mark.parametrize(("variables", "is_pinned"), [([], True), (["CONSTRAINTS="], False)])
def test_versions_are_pinned_unless_constraints_is_empty(install, tmp_path, variables, is_pinned):
    assert install(*variables, pip='echo "$@" > arguments')
    assert (" -c " in (tmp_path / "arguments").read_text()) == is_pinned


def test_an_older_python_is_rejected_with_one_line(install, tmp_path):
    (tmp_path / "sitecustomize.py").write_text("import sys; sys.version_info = (3, 13, 9)")
    environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(tmp_path)}
    args = ["make", ".venv/bin/.installed", f"PYTHON={sys.executable}"]
    result = subprocess.run(args, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    message, _line_of_make = (result.stdout + result.stderr).splitlines()
    assert message == "kcli needs Python 3.14 or newer. Install it, for example with: uv python install 3.14"
    assert not (tmp_path / ".venv").exists()
