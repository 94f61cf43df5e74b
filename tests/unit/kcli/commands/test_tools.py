"""kcli tools: commands with the names of Kafka's scripts, in real directories."""

import json
import os
import shlex
from pathlib import Path

import jsonschema
import pytest

from kcli import cli
from kcli.command_line import kafka_scripts
from kcli.commands.tools import JAVA_CLASSES
from tests.support.fake_admin.world import run

ROOT = Path(__file__).parents[4]
SCHEMA = json.loads((ROOT / "schemas/output/tools.schema.json").read_text())


def test_tools_install_replaces_an_existing_script_only_with_force_and_backs_it_up(tmp_path: Path) -> None:
    place = tmp_path / "bin"
    place.mkdir()
    (place / "kafka-topics.sh").write_text("theirs")
    out, err, code = run(["tools", "install", "bin"], None, tmp_path)
    assert (out, code) == ("", 1)
    assert err.startswith(f"{place}/kafka-topics.sh exists and is not from kcli. Nothing was changed.\n")
    assert os.listdir(place) == ["kafka-topics.sh"]
    for _ in range(2):  # the second time, all files are kcli's own
        assert run(["tools", "install", "bin", "--force"], None, tmp_path)[2] == 0
    assert (place / "kafka-topics.sh.before-kcli").read_text() == "theirs"
    run(["tools", "install", "bin", "--no-suffix"], None, tmp_path)
    out, err, code = run(["tools", "uninstall", "bin"], None, tmp_path)
    assert (out.splitlines()[0], err, code) == (f"94 commands of kcli were removed from {place}.", "", 0)
    assert [(path.name, path.read_text()) for path in place.iterdir()] == [("kafka-topics.sh", "theirs")]


def test_scripts_that_need_a_jvm_are_kept(tmp_path: Path) -> None:
    for name in kafka_scripts.FILES:
        (tmp_path / name).write_text("theirs")
    out, _, code = run(["tools", "install", ".", "--force"], None, tmp_path)
    stay = [name for name in kafka_scripts.FILES if (tmp_path / name).read_text() == "theirs"]
    assert stay == [
        *(f"connect-{name}.sh" for name in ("distributed", "mirror-maker", "plugin-path", "standalone")),
        *("kafka-jmx.sh", "kafka-run-class.sh", "trogdor.sh"),
    ]
    assert out.splitlines()[1] == f"7 scripts were not changed, since they need a JVM: {', '.join(stay)}."
    assert code == 0


@pytest.mark.parametrize("line", ["install a", "uninstall a", "list"])
def test_json_matches_its_schema(line: str, tmp_path: Path) -> None:
    (tmp_path / "a").mkdir()
    out, _, code = run(["tools", *line.split(), "--output", "json"], None, tmp_path)
    assert code == 0
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(out))


@pytest.mark.parametrize(
    ("line", "message"), [("install ", "DIR must not be empty"), ("uninstall absent", "No such file")]
)
def test_a_path_that_is_not_a_directory_is_an_error(line: str, message: str, tmp_path: Path) -> None:
    _, err, code = run(["tools", *line.split(" ")], None, tmp_path)
    assert message in err
    assert code == 1


def test_every_script_and_class_has_a_command_or_an_explanation(tmp_path: Path) -> None:
    known = {*cli.COMMANDS, *cli.HIDDEN, *kafka_scripts.UNSUPPORTED}
    assert {*kafka_scripts.CLASSES.values(), *kafka_scripts.TOOLS} <= known
    for name in kafka_scripts.FILES:
        out, err, _ = run([name, "--help"], None, tmp_path)
        assert "has no command" not in out + err, name


@pytest.mark.parametrize("options", [[], ["--no-suffix"]])
def test_a_console_or_benchmark_has_its_script_and_its_class_in_the_command_line(options, tmp_path: Path) -> None:
    run(["tools", "install", ".", *options], None, tmp_path)
    for command, java_class in JAVA_CLASSES.items():
        script = f"kafka-{command}{'' if options else '.sh'}"
        _, _, *words, _ = shlex.split((tmp_path / script).read_text().splitlines()[-1])
        assert {script, java_class} <= {*words}
        for arguments in ([], ["--help"], ["--version"], ["--wrong"]):
            assert run([*words, *arguments], None, tmp_path) == run([script, *arguments], None, tmp_path)
