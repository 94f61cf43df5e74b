"""Calls kcli in the process of the test, for commands that neither run until a signal nor start processes."""

import subprocess
from collections.abc import Sequence
from contextlib import chdir
from pathlib import Path

from click.testing import CliRunner

from kcli.cli import run


def kcli(args: Sequence[str], stdin: bytes, cwd: Path) -> subprocess.CompletedProcess[bytes]:
    with chdir(cwd), CliRunner().isolation(stdin) as (out, err, _):
        code = run(args)
        return subprocess.CompletedProcess(args, code, out.getvalue(), err.getvalue())
