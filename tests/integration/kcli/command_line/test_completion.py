"""The completion scripts in real shells."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

from tests.support.fake_admin.world import run
from tests.support.machines.systems import linux_only, need_program


def in_shell(shell: str, commands: str, home: Path) -> str:
    """Run commands in a shell with the completion script, and return the output. The context names need quoting."""
    need_program(shell)
    for name in ("a b", "x,y"):
        run(["context", "set", name, "--bootstrap-server", "dev:1"], None, home)
    script, _, _ = run(["completion", shell], None, home)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    variables = os.environ | {"HOME": str(home), "XDG_CONFIG_HOME": str(home), "XDG_DATA_HOME": str(home), "PATH": path}
    no_files = {"bash": "--norc", "zsh": "-f", "fish": "--no-config"}[shell]
    ended = subprocess.run([shell, no_files, "-c", script + commands], env=variables, capture_output=True, text=True)
    assert ended.stderr == ""
    return ended.stdout


@linux_only("macOS has bash 3.2")
def test_bash_completion_rejoins_split_words_and_quotes_names(tmp_path: Path) -> None:
    line, words = "kcli topics -b dev:1 --context=a", "kcli topics -b dev : 1 --context = a"
    variables = f"COMP_LINE={shlex.quote(line)} COMP_POINT={len(line)} COMP_WORDS=({words}) COMP_CWORD=8"
    assert in_shell("bash", f'{variables}; _kcli_completion kcli a; echo "${{COMPREPLY[@]}}"', tmp_path) == "a\\ b\n"


def test_fish_completion_keeps_commas_in_names(tmp_path: Path) -> None:
    assert in_shell("fish", "complete -C 'kcli context use '", tmp_path) == "a b\nx,y\n"


def test_fish_completes_a_file_after_an_equals_sign(tmp_path: Path) -> None:
    (tmp_path / "plan.json").touch()
    commands = f"cd {tmp_path}; complete -C 'kcli reassign generate --plan-file=pla'"
    assert in_shell("fish", commands, tmp_path) == "--plan-file=plan.json\n"


def test_the_zsh_script_enables_completion(tmp_path: Path) -> None:
    out = in_shell("zsh", "echo $_comps[kcli] $_comps[kafka-topics.sh]", tmp_path)
    assert out == "_kcli_completion _kcli_completion\n"
