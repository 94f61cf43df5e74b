"""Variables and files of containers, and the server.properties that a node gets; with --kafka from Apache Kafka itself.

A line that begins with a slash is a file and its content. The output has the script's messages, then the sorted
properties.
"""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from kcli.commands.docker_wrapper import plan
from tests.support.apache_kafka import kafka
from tests.support.golden_files import datadriven
from tests.support.machines.systems import need_program

TEXT = Path(__file__).parent / "containers" / "environments.txt"
MOUNTED = "/mnt/shared/config/server.properties"
DEFAULT = "# the image's"
SHELL = {"PATH": os.environ["PATH"]}


def ours(given: dict[str, str], mounted: str | None) -> str:
    return plan.server_properties(given, mounted or "", DEFAULT)


def theirs(env: dict[str, str], mounted: str | None, path: Path) -> str:
    """The output of Apache Kafka's own wrapper. Without a cluster id it does not format a directory."""
    directories = [path / name for name in ("default", "mounted", "final")]
    for directory in directories:
        directory.mkdir(exist_ok=True)
        (directory / "server.properties").unlink(missing_ok=True)
    (directories[0] / "server.properties").write_text(DEFAULT)
    (directories[2] / "server.properties").write_text("")
    if mounted is not None:
        (directories[1] / "server.properties").write_text(mounted)
    options = [
        word for name, directory in zip("DMF", directories, strict=True) for word in (f"-{name}", str(directory))
    ]
    words = [*kafka.java("kafka.docker.KafkaDockerWrapper"), "setup", *options]
    variables = {name: value for name, value in env.items() if name != "CLUSTER_ID"}
    subprocess.run(words, env=SHELL | variables, capture_output=True, check=False)
    return (directories[2] / "server.properties").read_text()


@pytest.fixture
def write(request: pytest.FixtureRequest, tmp_path: Path) -> Callable[[dict[str, str], str | None], str]:
    if not request.config.getoption("--kafka"):
        return ours
    return lambda env, mounted: theirs(env, mounted, tmp_path)


def test_container_variables_yield_the_same_configs_as_in_kafkas_image(
    write: Callable[[dict[str, str], str | None], str], rewrite: bool
) -> None:
    def run_case(command: str) -> str:
        env, files = dict[str, str](), dict[str, str]()
        for line in command.splitlines():
            name, _, text = line.partition(" " if line.startswith("/") else "=")
            (files if line.startswith("/") else env)[name] = text
        files = {path: text.replace("\\n", "\n") for path, text in files.items()}
        # A shell runs what `configure` prints, and then prints its environment.
        script = "\n".join([*plan.shell_commands(env, files.get), "printf '\\0'", "env -0"])
        result = subprocess.run(
            [need_program("bash"), "-c", script], env=SHELL | env, capture_output=True, text=True, check=False
        )
        messages, *variables = result.stdout.split("\0")
        if result.returncode:
            return f"{messages}exit {result.returncode}"
        environment = dict(variable.split("=", 1) for variable in variables if variable)
        properties = write(
            {name: value for name, value in environment.items() if name not in SHELL}, files.get(MOUNTED)
        )
        return messages + "\n".join(sorted(filter(None, properties.splitlines())))

    datadriven.run(TEXT, run_case, rewrite=rewrite)
