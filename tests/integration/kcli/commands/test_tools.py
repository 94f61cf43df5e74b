"""The scripts that `kcli tools install` writes."""

import os
import subprocess
import sys
from pathlib import Path

from kcli import KAFKA_VERSION
from kcli.command_line import confluent_scripts, kafka_scripts

ROOT = Path(__file__).parents[4]


def run_shell(line: str, directory: Path, path: str = "") -> subprocess.CompletedProcess[str]:
    """Run a shell command in a directory where `my env/bin/kcli` runs this checkout."""
    program = directory / "my env" / "bin" / "kcli"
    program.parent.mkdir(parents=True, exist_ok=True)
    # As pip writes the script when the path contains a space: the shebang cannot name the interpreter.
    program.write_text(
        f"#!/bin/sh\n'''exec' \"{sys.executable}\" \"$0\" \"$@\"\n' '''\nfrom kcli.__main__ import main\nmain()\n"
    )
    program.chmod(0o755)
    environment = {"PATH": f"{path}/usr/bin:/bin", "PYTHONPATH": str(ROOT), "HOME": str(directory)}
    return subprocess.run(["sh", "-c", line], cwd=directory, env=environment, capture_output=True, text=True)


def test_installed_kafka_script_wrappers_run_kcli(tmp_path: Path) -> None:
    result = run_shell("'my env/bin/kcli' tools install 'their bin' && 'their bin/kafka-topics.sh' --version", tmp_path)
    place = tmp_path / "their bin"
    assert result.stdout.splitlines() == [
        f"50 commands are in {place}: connect-distributed.sh to trogdor.sh.",
        KAFKA_VERSION,
    ]
    assert result.stderr == f"{place} is not on your PATH. Prepend it: export PATH='{place}':\"$PATH\"\n"
    assert sorted(os.listdir(place)) == sorted((*kafka_scripts.FILES, *confluent_scripts.FILES))


def test_installing_from_a_cache_prints_a_warning(tmp_path: Path) -> None:
    line = "'my env/bin/kcli' tools install new"
    (tmp_path / "my env").mkdir()
    (tmp_path / "my env" / "CACHEDIR.TAG").touch()
    assert run_shell(line, tmp_path, f"{tmp_path}/new:").stderr == ""
    (tmp_path / "CACHEDIR.TAG").touch()
    warning = run_shell(line, tmp_path, f"{tmp_path}/new:").stderr
    assert warning.startswith(f"Warning: the commands run kcli from the cache {tmp_path}, ")


def test_path_advice_is_printed_after_the_install_result(tmp_path: Path) -> None:
    first, second = run_shell("'my env/bin/kcli' tools install new 2>&1", tmp_path).stdout.splitlines()
    assert first.startswith("50 commands are in ")
    assert second.startswith(f"{tmp_path}/new is not on your PATH. ")


def test_install_warns_if_an_earlier_path_entry_shadows_the_scripts(tmp_path: Path) -> None:
    theirs = tmp_path / "kafka" / "connect-distributed.sh"
    theirs.parent.mkdir()
    theirs.write_text("#!/bin/sh\n")
    theirs.chmod(0o755)
    line = "'my env/bin/kcli' tools install new >/dev/null"
    assert run_shell(line, tmp_path, f"{tmp_path}/new:{theirs.parent}:").stderr == ""
    assert run_shell(line, tmp_path, f"{theirs.parent}:{tmp_path}/new:").stderr.startswith(f"{theirs} comes first on ")
