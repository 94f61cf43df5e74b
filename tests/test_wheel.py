"""What an installation brings: names that begin with kcli, and nothing that a project's own packages could hide.

Everything here is installed as users install it. Where there is no package index, or no such installer, it is skipped.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import tomllib
from contextlib import suppress
from pathlib import Path
from zipfile import ZipFile

import pytest

ROOT = Path(__file__).parent.parent
SECONDS = 120  # for one step
NO_INDEX = re.compile(r"from versions: none|Failed to fetch|Connection|Temporary failure")
MAIN_JOBS = """
address() { python -c 'import json, sys; print(json.load(sys.stdin)["bootstrapServers"])'; }
trap 'kcli cluster down; kcli cluster down --dir secured' EXIT
export KCLI_BOOTSTRAP_SERVER=$(kcli cluster up --port 0 --output json | address)
kcli topics --create --topic orders --partitions 3
seq 1000 | kcli console-producer --topic orders --compression-codec zstd
test "$(kcli console-consumer --topic orders --from-beginning --until latest | wc -l)" = 1000
kcli console-consumer --topic orders --from-beginning --max-messages 10 --group readers --output json
kcli consumer-groups --describe --group readers --output yaml
kcli producer-perf-test --topic orders --num-records 10000 --output json
echo 'syntax = "proto3"; import "google/type/date.proto"; message Day { google.type.Date date = 1; }' > day.proto
echo '{"date": {"year": 2026}}' | kcli console-producer --topic orders --value-schema day.proto
kcli monitor --once
secured=$(kcli cluster up --dir secured --port 0 --secure --output json | address)
kcli topics --list --bootstrap-server "$secured" --command-config secured/admin.properties
"""
pytestmark = pytest.mark.timeout(2 * SECONDS + 60)


def run(*line: object, **more: str) -> None:
    """Run an installer; skips the test if it reaches no package index. What it started ends with it."""
    words = [str(word) for word in line]
    with subprocess.Popen(
        words,
        env={**os.environ, **more},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    ) as installer:
        try:
            output, _ = installer.communicate(timeout=SECONDS)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(installer.pid, signal.SIGKILL)
    if installer.returncode and NO_INDEX.search(output):
        pytest.skip(f"There is no package index to install from: {output.strip().splitlines()[-1]}")
    assert installer.returncode == 0, output


def tool(name: str) -> str:
    """The path of an installer that not every machine has."""
    found = shutil.which(name)
    if found is None:
        pytest.skip(f"There is no {name} here")
    return found


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("wheel")
    run(sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--wheel-dir", folder, ROOT)
    (built,) = folder.glob("*.whl")
    return built


@pytest.fixture
def environment(tmp_path_factory: pytest.TempPathFactory, wheel: Path) -> Path:
    """A fresh environment in which pip has installed the wheel beside an application of 2023.

    What both need has the oldest versions that kcli takes, where there are builds of them for this Python.
    """
    folder = tmp_path_factory.mktemp("environment")
    run(sys.executable, "-m", "venv", "--without-pip", folder)
    old = [*oldest_versions(), "fastapi==0.100.0"] if sys.version_info < (3, 12) else ["fastapi"]
    pip_install(folder, wheel, "hatchling", *old)
    return folder


def pip_install(environment: Path, *words: object) -> None:
    python = environment / "bin" / "python"
    run(sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-compile", *words)


def works_beside_a_project(kcli: Path, folder: Path) -> None:
    """Start a node and ask it, in a project that has packages of these names and puts them on Python's path."""
    project = folder / "project"
    for name in ("server", "schemas", "tests"):
        (project / name).mkdir(parents=True)
        (project / name / "__init__.py").write_text(f"raise ImportError('the {name} of the project')\n")

    def ask(*words: str) -> str:
        surrounding = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "PYTHONPATH": str(project),
            "KCLI_BOOTSTRAP_SERVER": address,
        }
        done = subprocess.run(
            [kcli, *words], cwd=project, env=surrounding, capture_output=True, text=True, timeout=SECONDS, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    address = ""
    try:
        output = ask("cluster", "up", "--port", "0")
        (address,) = re.findall(r"\S+:\d+", output)[:1]
        ask("topics", "--create", "--topic", "orders")
        assert ask("topics", "--list") == "orders\n"
        assert '"orders"' in ask("configs", "--describe", "--topic", "orders", "--output", "json")
    finally:
        ask("cluster", "down")


def does_the_main_jobs(program: Path, folder: Path) -> None:
    """Clusters with and without log-ins, records in and out, groups, a diagnosis, documents in JSON and YAML."""
    surrounding = {"PATH": f"{program.parent}:{os.environ['PATH']}", "HOME": str(folder)}
    done = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", MAIN_JOBS],
        env=surrounding,
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=SECONDS,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def oldest_versions() -> list[str]:
    """What kcli needs, each in the oldest version that it takes."""
    needs: list[str] = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
    return [re.split("[,;]", need)[0].replace(">=", "==") for need in needs]


def test_a_wheel_brings_nothing_but_kclis_names(wheel: Path) -> None:
    with ZipFile(wheel) as archive:
        names = archive.namelist()
    packages = {name.partition("/")[0] for name in names if ".dist-info/" not in name}
    assert packages == {"kcli", "kcli_protocol", "kcli_schemas", "kcli_security", "kcli_server"}
    assert "kcli/schemas/output/topics.schema.json" in names  # a link in the repository, files for its users
    assert "kcli_schemas/include/confluent/meta.proto" in names
    assert "kcli/monitor/page/uplot/LICENSE" in names


def test_pip_installs_it_beside_an_application(environment: Path, tmp_path: Path) -> None:
    """From a wheel, then from a git URL. One test, since its environment takes half a minute."""
    python, kcli = environment / "bin" / "python", environment / "bin" / "kcli"
    subprocess.run([python, "-c", "import fastapi; fastapi.FastAPI()"], check=True, timeout=SECONDS)
    works_beside_a_project(kcli, tmp_path / "wheel")
    does_the_main_jobs(kcli, tmp_path)

    clone = tmp_path / "clone"
    run(tool("git"), "clone", "--quiet", ROOT, clone)  # whole: git cannot clone a part of a part, as pip wants to
    pip_install(environment, "--no-deps", "--no-build-isolation", "--force-reinstall", f"git+{clone.as_uri()}")
    works_beside_a_project(kcli, tmp_path / "git")


def test_uv_installs_it_as_a_tool(wheel: Path, tmp_path: Path) -> None:
    places = {"UV_TOOL_DIR": str(tmp_path / "tools"), "UV_TOOL_BIN_DIR": str(tmp_path / "bin")}
    run(tool("uv"), "tool", "install", "--python", sys.executable, wheel, **places)
    works_beside_a_project(tmp_path / "bin" / "kcli", tmp_path)


def test_pipx_installs_it_as_a_tool(wheel: Path, tmp_path: Path) -> None:
    places = {"PIPX_HOME": str(tmp_path / "pipx"), "PIPX_BIN_DIR": str(tmp_path / "bin")}
    run(tool("pipx"), "install", "--python", sys.executable, wheel, **places)
    works_beside_a_project(tmp_path / "bin" / "kcli", tmp_path)
