"""Proves that `make compiled-tests` tests the compiled code: in this process, in commands and in nodes."""

import sys
from importlib import import_module
from importlib.machinery import EXTENSION_SUFFIXES, ExtensionFileLoader
from pathlib import Path

import pytest

from tests.support.project.compiled_modules import COMPILED_MODULES
from tests.support.servers.broker import Broker, RunningKcli


@pytest.mark.parametrize("name", COMPILED_MODULES)
def test_module_listed_for_compilation_is_loaded_as_a_c_extension(name: str) -> None:
    assert isinstance(import_module(name).__loader__, ExtensionFileLoader)


def test_a_command_reports_the_compiled_build() -> None:
    with RunningKcli("--version") as kcli:
        assert kcli.process.wait() == 0
        assert kcli.stdout.endswith(b" [compiled]\n")


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_node_started_without_a_fork_server_loads_the_compiled_log_module(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Broker, "fork_servers", {})
    with Broker(tmp_path) as node:
        mapped_files = Path(f"/proc/{node.pid}/maps").read_text()
    assert f"kcli_server/log/partition_log{EXTENSION_SUFFIXES[0]}" in mapped_files
