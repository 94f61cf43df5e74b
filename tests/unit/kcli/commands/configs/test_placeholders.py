"""Broker configs with placeholders, which the brokers resolve with their config providers."""

import pytest

from kcli.client.model import ConfigEntry, Synonym
from kcli.commands.configs import plan
from tests.support.fake_admin.world import Script, World, run

NAME = "log.cleaner.backoff.ms"
PLACEHOLDER = "${env:BACKOFF}"
CLASS = "config.providers.env.class"
OWN = "DYNAMIC_BROKER_CONFIG"


class ResolvingWorld(World):
    def _of_broker(self, name):
        """As Apache Kafka 4.4 does, hide a provider's class, and show a placeholder only among the synonyms."""
        return tuple(
            config._replace(value=None, sensitive=True)
            if config.name == CLASS
            else config._replace(
                value=config.value.replace(PLACEHOLDER, "5000"),
                synonyms=(Synonym(config.name, config.value, config.source),),
            )
            for config in super()._of_broker(name)
        )


@pytest.fixture
def world(tmp_path):
    script = Script(tmp_path)
    script.world = ResolvingWorld()
    script("broker 1")
    line = f"configs --alter --broker 1 --add-config config.providers=env,{CLASS}=Provider,{NAME}={PLACEHOLDER}"
    assert run(line.split(), script.world, tmp_path) == ("Completed updating config for broker 1.\n", "", 0)
    return script.world


@pytest.mark.parametrize(
    ("change", "restored"),
    [
        (f"--add-config {NAME}=7000", PLACEHOLDER),
        (f"--add-config {NAME}=5000", PLACEHOLDER),
        (f"--delete-config {NAME},config.providers", PLACEHOLDER),
        # Without the class, which cannot be restored, the broker would reject the placeholder.
        (f"--delete-config {NAME},{CLASS}", "5000"),
    ],
)
def test_undo_restores_a_placeholder_if_the_broker_can_resolve_it(world, tmp_path, change, restored):
    assert run(f"configs --alter --broker 1 {change}".split(), world, tmp_path)[1:] == ("", 0)
    run(["configs", "undo", "--yes"], world, tmp_path)
    assert world.configs["1"][NAME] == restored


def test_the_placeholder_of_another_level_or_name_is_not_the_former_value():
    synonyms = (
        Synonym("log.retention.ms", "07", OWN),
        Synonym("log.retention.hours", PLACEHOLDER, OWN),
        Synonym("log.retention.ms", PLACEHOLDER, "DYNAMIC_DEFAULT_BROKER_CONFIG"),
    )
    config = ConfigEntry("log.retention.ms", "7", OWN, synonyms=synonyms)
    assert plan.former([config], OWN, [config.name]) == {config.name: "7"}


def test_a_file_is_sent_with_its_placeholders_and_not_with_local_values(world, tmp_path, monkeypatch):
    monkeypatch.setenv("LOCAL_SECRET", "123456789")
    (tmp_path / "broker.properties").write_text(
        f"config.providers=env\n{CLASS}=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
        f"{NAME}=${{env:LOCAL_SECRET}}\nlog.retention.ms = 7 \n"
    )
    line = "configs --alter --broker 1 --add-config-file broker.properties"
    assert run(line.split(), world, tmp_path)[1:] == ("", 0)
    assert (world.configs["1"][NAME], world.configs["1"]["log.retention.ms"]) == ("${env:LOCAL_SECRET}", "7")


def manifest(line, world, home):
    out, err, code = run(["manifest", *line.split()], world, home)
    assert code == 0, out + err
    return out


@pytest.mark.parametrize("value", ["7000", "5000"])
def test_the_undo_of_a_manifest_restores_a_placeholder(world, tmp_path, value):
    (tmp_path / "kafka.yaml").write_text(f"brokers: {{1: {{{NAME}: {value}}}}}")
    assert PLACEHOLDER in manifest("apply kafka.yaml --yes", world, tmp_path)
    assert world.configs["1"][NAME] == value
    manifest("undo --yes", world, tmp_path)
    assert world.configs["1"][NAME] == PLACEHOLDER


def test_an_export_keeps_a_placeholder_and_can_be_applied(world, tmp_path):
    export = manifest("export --with-brokers", world, tmp_path)
    assert (f"${PLACEHOLDER}" in export, "5000" in export) == (True, False)
    (tmp_path / "kafka.yaml").write_text(export)
    assert "Nothing to change." in manifest("diff kafka.yaml", world, tmp_path)
    world.configs["1"][NAME] = "7000"
    manifest("apply kafka.yaml --yes", world, tmp_path)
    assert world.configs["1"][NAME] == PLACEHOLDER
