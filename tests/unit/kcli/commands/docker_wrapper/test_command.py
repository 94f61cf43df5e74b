"""kcli docker-wrapper in real directories. tests/containers has the tests with containers."""

from pathlib import Path

import pytest

from kcli.commands.docker_wrapper.plan import server_properties
from tests.support.fake_admin.world import run

SETUP = "run-class kafka.docker.KafkaDockerWrapper setup -D default -M mounted -F final"
NODE = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\nlog.dirs=data\n"
LISTENERS = "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n"


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in ("default", "mounted", "final"):
        (tmp_path / name).mkdir()
    (tmp_path / "default" / "server.properties").write_text(NODE + LISTENERS)
    monkeypatch.setenv("CLUSTER_ID", "orders")
    return tmp_path


def test_setup_writes_server_properties_and_formats_new_directories(home: Path) -> None:
    assert run(SETUP.split(), None, home)[1:] == ("", 0)
    assert (home / "final" / "server.properties").read_text() == NODE + LISTENERS
    assert "cluster.id=orders\n" in (home / "data" / "meta.properties").read_text()
    _, err, code = run(SETUP.split(), None, home)
    assert ("is already formatted" in err, code) == (True, 1)
    out, err, code = run([*SETUP.split(), "--ignore-formatted"], None, home)
    assert (out, err, code) == ("All of the log directories are already formatted.\n", "", 0)


def test_a_mounted_file_replaces_the_default_one(home: Path) -> None:
    mounted = NODE + LISTENERS + "num.partitions=3\n"
    (home / "mounted" / "server.properties").write_text(mounted)
    assert run(SETUP.split(), None, home)[1:] == ("", 0)
    assert (home / "final" / "server.properties").read_text() == mounted


def test_a_carriage_return_after_the_cluster_id_is_removed(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CLUSTER_ID", "orders\r")
    assert run(SETUP.split(), None, home)[1:] == ("", 0)
    assert "cluster.id=orders\n" in (home / "data" / "meta.properties").read_text()
    monkeypatch.setenv("CLUSTER_ID", '"orders"')
    assert run(SETUP.split(), None, home)[1] == (
        'CLUSTER_ID is "orders", with quotes.\nDo not quote values in an env file.\n'
    )


def test_a_directory_of_another_cluster_is_an_error_with_kafkas_message(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run(SETUP.split(), None, home)
    monkeypatch.setenv("CLUSTER_ID", "bills")
    _, err, code = run(SETUP.split(), None, home)
    assert (err, code) == ("Invalid cluster.id in: data/meta.properties. Expected bills, but read orders\n", 1)


def test_missing_required_config_comes_with_advice_about_kafka_variables(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KAFKA_NUM_PARTITIONS", "3")
    _, err, code = run(SETUP.split(), None, home)
    missing = 'Missing required configuration "process.roles" which has no default value.'
    assert f"{missing}\nSetting any KAFKA_... variable disables all default configs" in err
    assert code == 1


def test_health_check_fails_in_a_container_without_a_running_node(home: Path) -> None:
    assert run(["docker-wrapper", "health"], None, home) == ("", "No node is running here.\n", 1)


def test_schema_registry_variable_is_added_to_the_default_configs() -> None:
    variables = {"KAFKA_SCHEMA_REGISTRY_LISTENER": "0.0.0.0:8081"}
    assert server_properties(variables, "", "node.id=1") == "node.id=1\nschema.registry.listener=0.0.0.0:8081"


def test_the_images_scripts_get_their_variables_and_configs(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KAFKA_PROCESS_ROLES", "broker")
    monkeypatch.setenv("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:9092")
    out, err, code = run(["docker-wrapper", "configure"], None, home)
    assert ("export KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092" in out.splitlines(), err, code) == (True, "", 0)
    out, err, code = run(["docker-wrapper", "properties"], None, home)
    assert (sorted(out.split()), err, code) == (
        ["advertised.listeners=PLAINTEXT://kafka:9092", "process.roles=broker"],
        "",
        0,
    )
