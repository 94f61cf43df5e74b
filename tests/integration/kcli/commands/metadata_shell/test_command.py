"""The metadata shell on a terminal."""

import os
import subprocess
import sys
from pathlib import Path

from tests.support.running.terminal import SECONDS, Terminal
from tests.support.sample_data import metadata_files

ROOT = Path(__file__).parents[5]


def test_the_prompt_has_history_and_completion(tmp_path: Path) -> None:
    (tmp_path / "rich").write_bytes(metadata_files.snapshot())
    terminal = Terminal()
    places = {"PYTHONPATH": str(ROOT), "TERM": "xterm", "XDG_STATE_HOME": str(tmp_path)}
    command = [sys.executable, "-m", "kcli", "metadata-shell", "-s", "rich"]
    for keys, shown in ((b"cat /im\tprov\t\r", b"offset 23, epoch 3"), (b"\x1b[A\x1b[A\r", b"offset 23, epoch 3")):
        terminal.shown = b""
        ends = {"stdin": terminal.theirs, "stdout": terminal.theirs, "stderr": terminal.theirs}
        with subprocess.Popen(command, cwd=tmp_path, env=os.environ | places, **ends) as process:
            try:
                terminal.shows(b">>")
                terminal.type(keys)
                terminal.shows(shown)
                terminal.type(b"\x03exit\r")
                assert process.wait(SECONDS) == 0
            finally:
                process.kill()
    terminal.close()
    os.close(terminal.theirs)
