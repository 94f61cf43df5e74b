"""A host compiles the kernels that did not come compiled."""

import os
import subprocess
import sys
import sysconfig
from pathlib import Path
from types import SimpleNamespace

import pytest

from kcli.hosts.plan import host_files
from kcli.hosts.ssh.remote.kernels import compile_kernels
from tests.support.machines.systems import linux_only, need_program

pytestmark = linux_only("kcli hosts manages no other hosts")

MODULE = """
#include <Python.h>
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, "kernel"};
PyMODINIT_FUNC PyInit_kernel(void) { return PyModuleDef_Init(&definition); }
"""


@pytest.fixture
def builds(tmp_path: Path) -> Path:
    program = tmp_path / "my cluster" / host_files.PROGRAM / "3.0.0"
    directory = program / "kcli_protocol" / "records" / "compiled" / "0123abcd"
    directory.mkdir(parents=True)
    (directory.parent.parent / "kernel.pxd").touch()
    (directory / "kernel.c").write_text(MODULE)
    cluster = SimpleNamespace(path=lambda *names: os.path.join(tmp_path, "my cluster", *names))
    (tmp_path / "kcli").write_text(host_files._launcher(cluster, "3.0.0", sys.executable))
    return directory


def problem(home: Path) -> str | None:
    return compile_kernels({"home": str(home), "launcher": str(home / "kcli"), "options": []})["problem"]


def test_a_host_compiles_a_kernel_once_it_has_a_compiler(tmp_path: Path, builds: Path, monkeypatch) -> None:
    need_program("gcc")
    if not os.path.exists(f"{sysconfig.get_path('include')}/Python.h"):
        pytest.skip("This Python has no headers")
    with monkeypatch.context() as without_compiler:
        without_compiler.setenv("PATH", "")
        assert problem(tmp_path) == "there is no C compiler"
    assert problem(tmp_path) is None
    subprocess.run([sys.executable, "-c", "import kernel"], cwd=builds, check=True)
    monkeypatch.setenv("PATH", "")
    assert problem(tmp_path) is None


def test_a_failed_compilation_is_reported_and_leaves_no_module(tmp_path: Path, builds: Path) -> None:
    (builds / "kernel.c").write_text("#error broken")
    assert problem(tmp_path)
    assert os.listdir(builds) == ["kernel.c"]


def test_only_a_program_with_kernels_needs_their_c_files(tmp_path: Path, builds: Path) -> None:
    (builds / "kernel.c").unlink()
    assert "make had not run" in problem(tmp_path)
    (builds.parent.parent / "kernel.pxd").unlink()
    assert problem(tmp_path) is None
