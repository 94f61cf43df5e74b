"""Commands on an in-memory cluster that lacks APIs of Kafka 4.4, and has other configs."""

import json
import shlex

import pytest

from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.older_world import COMMON_CONFIG, NEWER_CONFIG, REMOVED_CONFIG, OlderWorld
from tests.support.fake_admin.world import Script, run
from tests.support.project.schemas import validate_output

PROVIDERS = """
config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
"""


@pytest.fixture
def script(tmp_path) -> Script:
    script = Script(tmp_path)
    script.world = OlderWorld()
    script("broker 1 2\ntopic orders 1:12:12")
    script("group audit Classic consumer Empty\ngroup billing Classic consumer Stable")
    return script


@pytest.fixture
def kcli(script, tmp_path):
    def call(line: str) -> tuple[str, str, int]:
        out, err, code = run(shlex.split(line), script.world, tmp_path)
        validate_output(shlex.split(line), out)
        return out, err, code

    return call


@pytest.mark.parametrize("command", ["consumer-groups --list", "groups list"])
@pytest.mark.parametrize(
    ("states", "groups"), [("empty", ["audit"]), ("stable,empty", ["audit", "billing"]), ("PreparingRebalance", [])]
)
def test_the_state_filter_works_although_brokers_list_no_states(kcli, command, states, groups) -> None:
    out, err, code = kcli(f"{command} --state {states}")
    assert ([group for group in ("audit", "billing") if group in out], err, code) == (groups, "", 0)


@pytest.mark.parametrize("command", ["consumer-groups --list", "groups list"])
def test_a_group_that_cannot_be_described_fails_only_a_list_with_a_state_filter(kcli, script, command) -> None:
    script("away billing")
    out, err, code = kcli(f"{command} --state empty --output json")
    assert (len(json.loads(out)["groups"]), "billing" in err, code) == (1, True, 1)
    assert kcli(f"{command} --state")[1:] == ("", 0)


@pytest.mark.parametrize(
    "config",
    [
        "segment.bytes=14",
        "segment.bytes=1048575",
        "message.format.version=2.8",
        "confluent.value.schema.validation=true",
        "redpanda.remote.write=true",
    ],
)
def test_create_passes_on_the_configs_of_older_and_vendors_brokers(kcli, script, config) -> None:
    assert kcli(f"topics create refunds --config {config}") == ("Created topic refunds.\n", "", 0)
    assert script.world.configs["refunds"] == dict([config.split("=")])


@pytest.mark.parametrize("config", ["retentoin.ms=-1", "confluentx=1", "segment.bytes=13", "segment.bytes=large"])
def test_create_rejects_typos_itself_since_a_broker_may_ignore_them(kcli, script, config) -> None:
    out, _, code = kcli(f"topics --create --topic bad.conf --config redpanda.remote.write=true --config {config}")
    (error,) = out.splitlines()
    assert (config.partition("=")[0] in error, code, script.world.requests) == (True, 1, [])


@pytest.mark.parametrize(
    ("entity", "config", "advice"),
    [
        ("--broker-defaults", COMMON_CONFIG, None),
        ("--broker-defaults", REMOVED_CONFIG, None),
        ("--broker-defaults", NEWER_CONFIG, "It may need a newer release"),
        ("--broker-defaults", "log.retnetion.ms", "Did you mean log.retention.ms?"),
        ("--broker 1", REMOVED_CONFIG, None),
        ("--broker 2", REMOVED_CONFIG, "Did you mean"),
        ("--broker 2", NEWER_CONFIG, None),
        # Brokers hide these two, but apply them.
        ("--broker 1", "ssl.key.password", None),
        ("--broker 1", "leader.replication.throttled.rate", None),
        # Brokers use these without defining them.
        ("--broker 1", "config.providers", None),
        ("--broker 1", "config.providers.env.class", None),
    ],
)
def test_the_warning_about_a_broker_config_follows_what_the_broker_reports(kcli, entity, config, advice) -> None:
    for value in (5000, 6000):
        _, err, code = kcli(f"configs --alter {entity} --add-config {config}={value}")
        assert (code, err.count("no effect")) == (0, 1 if advice else 0)
        assert not advice or f"{config}, so it has no effect. {advice}" in err


@pytest.mark.parametrize(
    ("entity", "line"),
    [
        ("--topic orders", "retention.ms=${env:VALUE}"),
        ("--broker 1", COMMON_CONFIG + "=${env:VALUE}"),
        ("--user ann", "producer_byte_rate=${env:VALUE}"),
    ],
)
def test_a_config_file_sends_no_local_values(kcli, tmp_path, monkeypatch, entity, line):
    monkeypatch.setenv("VALUE", "777000")
    (tmp_path / "new.properties").write_text(PROVIDERS + line)
    out, err, _ = kcli(f"configs --alter {entity} --add-config-file new.properties")
    assert "777000" not in out + err + kcli(f"configs --describe {entity}")[0]


def test_a_config_file_without_providers_gets_no_warning(kcli, tmp_path) -> None:
    (tmp_path / "new.properties").write_text("segment.ms=777000")
    assert kcli("configs --alter --topic orders --add-config-file new.properties")[1:] == ("", 0)


def test_quotas_are_printed_before_the_error_about_the_missing_scram_api(kcli) -> None:
    out, error, code = kcli("configs --describe --user ann")
    assert (out, "DescribeUserScramCredentials" in error, code) == ("", True, 1)
    kcli("configs --alter --user ann --add-config producer_byte_rate=1000")
    quotas = "Quota configs for user-principal 'ann' are producer_byte_rate=1000.0\n"
    assert kcli("configs --describe --user ann") == (quotas, error, 1)
    assert json.loads(kcli("configs --describe --user ann --output json")[0]).keys() == {"quotas"}


def test_an_export_and_its_update_say_which_sections_they_lack(kcli, script, tmp_path) -> None:
    notes = [f"Not exported: the {section}, which this cluster does not report." for section in ("quotas", "users")]
    script(f"refuse {ErrorCode.SECURITY_DISABLED:d} describe_acls")
    out, err, code = kcli("manifest export")
    assert (sorted(err.splitlines()), code) == (notes, 0)
    assert all(f"# {note}" in out for note in notes)
    (tmp_path / "kafka.yaml").write_text(out)
    assert kcli("manifest export --update kafka.yaml") == ("kafka.yaml is unchanged.\n", err, 0)


@pytest.mark.parametrize("stop", ["broker 2 gone", "unlisted\nbroker 2 gone"])
def test_an_export_of_brokers_names_a_stopped_one(kcli, script, stop) -> None:
    script(stop)
    note = "Not exported: broker 2, which is down."
    assert note in kcli("manifest export --with-brokers")[1].splitlines()
    assert note not in kcli("manifest export")[1]


def test_a_preview_warns_of_recent_producers_although_transactions_cannot_be_listed(kcli, script, tmp_path) -> None:
    script("now 1700000000000\nlog orders 0 0 5 1699999999000 1\nacl TOPIC orders User:shop WRITE")
    script("acl TOPIC orders User:ann READ")
    (tmp_path / "kafka.yaml").write_text("acls: {}\nmanages: {users: [shop]}")
    assert json.loads(kcli("manifest apply kafka.yaml --prune --dry-run --output json")[0])["warnings"] == [
        "Could not determine the affected producers: The broker does not support ListTransactions",
        "a producer of the last 10 minutes, if authenticated as shop, can no longer write topic orders.",
    ]


def test_brokers_are_not_listed_as_controllers(kcli) -> None:
    error = "The node does not list controllers\nThis is a broker's address. Pass it with --bootstrap-server.\n"
    assert kcli("cluster list-endpoints --bootstrap-controller a:1") == ("", error, 1)
    assert kcli("cluster list-endpoints --bootstrap-server a:1")[1:] == ("", 0)
    assert kcli("cluster cluster-id --bootstrap-controller a:1") == ("Cluster ID: world\n", "", 0)
