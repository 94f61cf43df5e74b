"""The guide's tests in Java, Go and Node, each with the command line that the guide has for it."""

import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from tests.conformance.campaign.checks import Bench
from tests.conformance.campaign.programs import BUILD_S, SOURCES, built, program
from tests.support import ROOT
from tests.support.project.pages import code_blocks, named_files

GUIDE = (ROOT / "docs/guides/test-in-other-languages.md").read_text()


class Example(NamedTuple):
    """An example test from the guide, with its project files below SOURCES, its runner, and its install command."""

    test: str
    project: tuple[str, ...]
    runner: str
    install: tuple[str, ...] = ()


EXAMPLES = {
    "Java": Example("OrdersTest.java", ("junit/pom.xml",), "mvn"),
    "Go": Example("orders_test.go", ("franz_go/go.mod", "franz_go/go.sum"), "go"),
    "Node": Example("orders.test.js", ("kafkajs/package.json",), "node", ("npm", "install", "--no-audit", "--no-fund")),
}


def of_the_guide(language: str) -> Callable[[Bench], str]:
    def check(bench: Bench) -> str:
        example, files, directory = EXAMPLES[language], named_files(GUIDE), bench.directory / f"example-{language}"
        program(example.runner)
        directory.mkdir()
        for name in example.project:
            shutil.copy(SOURCES / name, directory)
        for name in (example.test, "kafka.yaml"):
            (directory / name).write_text(files[name])
        if example.install:
            built(*example.install, directory=directory)
        lines = (line for block in code_blocks(GUIDE, "shell") for line in block.splitlines())
        (line,) = (line for line in lines if f" -- {example.runner} " in line)
        result = subprocess.run(
            shlex.split(line),
            cwd=directory,
            env=os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=BUILD_S,
            check=False,
        )
        output = result.stdout + result.stderr
        assert result.returncode == 0, f"{line} failed:\n{output[-3000:]}"
        # A runner that has found no test succeeds, too.
        assert "Fault 1 has fired 1 time." in output, f"the test has not run:\n{output[-3000:]}"
        return line.partition(" -- ")[2]

    return check
