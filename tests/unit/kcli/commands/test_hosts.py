"""kcli hosts up, stop and remove, on hosts in memory."""

import pytest

from kcli.commands.hosts.apply_changes import check_ports, plan_changes
from kcli.commands.hosts.description_file import read_cluster
from kcli.errors import Failure
from kcli.hosts.plan.description import restart_command
from kcli.hosts.sessions import connect
from kcli.hosts.voter_changes import wait_for_address
from kcli_protocol.errors import ErrorCode
from tests.support.machines.memory_hosts import PROPERTIES, MemoryHosts

DRAIN_FIRST = "! host4 holds replicas of 1 partitions.\n! First: kcli hosts drain host4\nexit 1"


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    return MemoryHosts(tmp_path, monkeypatch)


def starts(hosts):
    return [host.starts for host in hosts.hosts.values()]


def fail_with(message):
    def fail():
        raise Failure(message)

    return fail


def test_a_dry_run_shows_the_restarts_of_an_installed_program(hosts):
    hosts.edit("settings: {}", "settings: {num.partitions: 2}")
    plan = hosts("up --dry-run")
    assert (plan.count("restart node"), "!" in plan, starts(hosts)) == (4, False, [1, 1, 1, 1])


def test_kafka_before_4_restarts_although_it_cannot_list_its_features(hosts):
    hosts.hosts["host1"].hooks["query"] = fail_with("kafka-storage: error: invalid choice: 'version-mapping'")
    hosts.edit("settings: {}", "settings: {num.partitions: 2}")
    assert hosts("up --dry-run").count("restart node") == 4
    for host in hosts.hosts.values():
        host.files["/opt/older/bin/kafka-server-start.sh"] = ("", 0o755)
    assert hosts("upgrade --rolling --to /opt/older --yes").endswith("'version-mapping'\nexit 1")


def test_an_upgrade_that_cannot_restart_a_controller_reports_no_success(hosts):
    hosts.edit("3, roles: [broker, controller]", "3")
    hosts.world.voters.pop()
    for host in hosts.hosts.values():
        host.files["/opt/newer/bin/kafka-server-start.sh"] = ("", 0o755)
    output = hosts("upgrade --rolling --to /opt/newer --yes")
    assert "host1 is still running with its old config or version" in output
    assert "To go back: kcli hosts upgrade --rolling --to /opt/kafka" in output
    assert "All nodes run" not in output
    assert "--finalize" not in output


def test_the_suggested_restart_is_rolling_only_with_three_controllers(hosts):
    assert restart_command(read_cluster(str(hosts.inventory))) == ("hosts", "restart", "--rolling")
    hosts.edit("3, roles: [broker, controller]", "3")
    assert restart_command(read_cluster(str(hosts.inventory))) == ("hosts", "restart")


def test_a_program_that_fails_is_not_rolled_out(hosts):
    hosts.hosts["host1"].hooks["query"] = fail_with("java: not found")
    hosts.edit("settings: {}", "settings: {num.partitions: 2}")
    assert hosts("up --yes") == "! java: not found\nexit 1"


def test_only_the_run_that_changes_min_isr_changes_the_dynamic_default(hosts):
    hosts.script("set '' min.insync.replicas=1")
    hosts.edit("settings: {}", "settings: {min.insync.replicas: 2}")
    assert "! Changed the cluster's dynamic default of min.insync.replicas from 1 to 2." in hosts("up --yes")
    assert hosts.world.configs[""] == {"min.insync.replicas": "2"}
    hosts.script("set '' min.insync.replicas=3")
    assert "!" not in hosts("up --yes")
    hosts.edit("{min.insync.replicas: 2}", "{}")
    assert "!" not in hosts("up --yes")
    assert hosts.world.configs[""] == {"min.insync.replicas": "3"}


def test_a_dedicated_controller_needs_no_min_isr_for_it_to_take_effect(hosts):
    hosts.script("set '' min.insync.replicas=1")
    hosts.edit("settings: {}", "settings: {min.insync.replicas: 2}")
    hosts.edit("id: 1, roles: [broker, controller]", "id: 1, roles: [controller], settings: {min.insync.replicas: 1}")
    hosts("up --yes")
    assert hosts.world.configs[""] == {"min.insync.replicas": "2"}


def test_the_min_isr_of_one_host_does_not_change_the_dynamic_default(hosts):
    hosts.script("set '' min.insync.replicas=2")
    hosts.edit("{id: 4}", "{id: 4, settings: {min.insync.replicas: 1}}")
    assert "! Warning: min.insync.replicas=1 has no effect: only some brokers have it" in hosts("up --yes")
    assert hosts.world.configs[""] == {"min.insync.replicas": "2"}


def test_a_restart_that_fails_does_not_lose_a_new_min_isr(hosts):
    hosts.script("set '' min.insync.replicas=1")
    hosts.edit("settings: {}", "settings: {min.insync.replicas: 2}")
    hosts.hosts["host3"].hooks["serve"] = fail_with("Connection closed.")
    assert hosts("up --yes").endswith("exit 1")
    assert hosts.world.configs[""] == {"min.insync.replicas": "2"}


def test_a_repeated_up_sets_the_min_isr_that_an_interrupted_one_has_written(hosts):
    hosts.script("set '' min.insync.replicas=1")
    hosts("stop --yes")
    hosts.edit("settings: {}", "settings: {min.insync.replicas: 2}")
    hosts.hosts["host3"].hooks["serve"] = fail_with("Connection closed.")
    assert (hosts("up --yes")[-6:], hosts.world.configs[""]) == ("exit 1", {"min.insync.replicas": "1"})
    hosts.hosts["host3"].hooks.clear()
    assert "! Changed the cluster's dynamic default of min.insync.replicas from 1 to 2." in hosts("up --yes")
    hosts.script("set '' min.insync.replicas=3")
    assert "!" not in hosts("up --yes")


@pytest.mark.parametrize("default", ["min.insync.replicas=2", "num.io.threads=12"])
def test_a_min_isr_that_takes_effect_gets_no_warning(hosts, default):
    hosts.script(f"set '' {default}")
    hosts.edit("settings: {}", "settings: {min.insync.replicas: 2, num.io.threads: 8}")
    assert "!" not in hosts("up --yes")


@pytest.mark.parametrize("call", ["describe_configs", "incremental_alter_configs"])
def test_up_finishes_and_then_fails_if_the_dynamic_default_cannot_be_changed(hosts, call):
    hosts.script("set '' min.insync.replicas=1")
    hosts.edit("settings: {}", "settings: {min.insync.replicas: 2}")
    refusal = f"refuse {ErrorCode.CLUSTER_AUTHORIZATION_FAILED.value} {call}"
    hosts.hosts["host1"].hooks["write"] = lambda: hosts.script(refusal)
    message, advice, code = hosts("up --yes").splitlines()[-3:]
    assert message.startswith("! min.insync.replicas=2 may have no effect, as a dynamic default can override it: ")
    assert "kcli configs --alter --broker-defaults --add-config min.insync.replicas=2 --bootstrap-server" in advice
    assert (code, starts(hosts)) == ("exit 1", [2, 2, 2, 2])


@pytest.mark.parametrize("line", ["up", "upgrade --rolling --to /opt/kafka", "add host4"])
def test_a_new_port_of_running_brokers_is_refused_but_can_be_previewed(hosts, line):
    files = dict(hosts.hosts["host1"].files)
    hosts.edit("\nport: 9092", "\nport: 9192")
    refusal = (
        "! Broker 1 is running, and a rolling restart cannot change its port to 9192.\n"
        "! Restore the old port, or repeat the command after: kcli hosts stop\n"
        "exit 1"
    )
    preview = hosts(f"{line} --dry-run")
    assert "restart node" in preview
    assert preview.endswith(refusal.replace("hosts stop", "hosts stop --dry-run"))
    assert hosts(f"{line} --yes") == refusal
    assert hosts.hosts["host1"].files == files


def test_the_advice_for_two_new_ports_does_not_stop_the_controllers(hosts):
    hosts.edit("port: 909", "port: 919")
    assert hosts("up --yes").endswith("\n! Restore the old port, and first change only controller_port.\nexit 1")


def test_a_single_controller_can_get_both_new_ports_while_it_is_stopped(hosts):
    hosts.edit("2, roles: [broker, controller]", "2")
    hosts.edit("3, roles: [broker, controller]", "3")
    hosts.edit("port: 909", "port: 919")
    assert hosts("up --yes").endswith("repeat the command after: kcli hosts stop\nexit 1")


def test_two_running_controllers_get_no_new_port(hosts):
    hosts.edit("3, roles: [broker, controller]", "3")
    hosts.world.voters.pop()
    files = dict(hosts.hosts["host1"].files)
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    assert hosts("up --yes").startswith("! With two controllers, a new controller_port would leave the cluster")
    assert hosts.hosts["host1"].files == files


def test_two_controllers_of_a_static_quorum_get_a_new_port(hosts):
    hosts.edit("3, roles: [broker, controller]", "3")
    hosts.world.voters.pop()
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    cluster = read_cluster(str(hosts.inventory))
    with connect(cluster) as sessions:
        changes = plan_changes(sessions)
    with pytest.raises(Failure, match="With two controllers"):
        check_ports(cluster, changes)
    check_ports(cluster._replace(dynamic=False), changes)


def test_a_stopped_quorum_gets_a_new_port_only_after_a_start(hosts):
    hosts("stop --yes")
    files = dict(hosts.hosts["host1"].files)
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    assert hosts("up --yes") == (
        "! Stopped controllers cannot tell one another a new controller_port.\n"
        "! Restore the old port, or repeat the command after: kcli hosts start\n"
        "exit 1"
    )
    assert hosts.hosts["host1"].files == files
    hosts("start")
    hosts.world.controller_ports = dict.fromkeys((1, 2, 3), 9193)
    assert "!" not in hosts("up --yes --timeout 0")


def test_a_single_stopped_controller_gets_a_new_port(hosts):
    hosts("stop --yes")
    hosts.edit("2, roles: [broker, controller]", "2")
    hosts.edit("3, roles: [broker, controller]", "3")
    del hosts.world.voters[1:]
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    assert "The cluster is up." in hosts("up --yes")


def test_a_stopped_cluster_gets_a_new_port(hosts):
    hosts("stop --yes")
    hosts.edit("\nport: 9092", "\nport: 9192")
    hosts.world.brokers = {node: broker._replace(port=9192) for node, broker in hosts.world.brokers.items()}
    assert "The cluster is up.\n  brokers  host1:9192," in hosts("up --yes")


@pytest.mark.parametrize("port", ["9192", "none"])
def test_a_file_with_another_port_than_its_running_broker_is_corrected(hosts, port):
    files = hosts.hosts["host1"].files
    text, mode = files[PROPERTIES]
    files[PROPERTIES] = (text.replace(":9092", f":{port}"), mode)
    assert "The cluster is up." in hosts("up --yes")
    assert files[PROPERTIES] == (text, mode)


def test_no_further_controller_restarts_until_the_quorum_knows_a_new_port(hosts):
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    assert "! The controllers have not learned the new address of node 2 after 0 s.\n" in hosts("up --yes --timeout 0")
    assert starts(hosts) == [1, 2, 1, 1]


def test_a_quorum_that_does_not_respond_has_not_learned_an_address(hosts):
    hosts.script("mute 1 2 3 4")
    with pytest.raises(Failure, match="have not learned the new address of node 2"):
        wait_for_address(read_cluster(str(hosts.inventory)).nodes, 2, ("host2", 9093), timeout_s=0)


def test_a_new_controller_port_rolls_through_the_cluster(hosts):
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    for node in (2, 3):  # the leader does not report its port
        hosts.hosts[f"host{node}"].hooks["serve"] = lambda node=node: hosts.world.controller_ports.update({node: 9193})
    assert "!" not in hosts("up --yes --timeout 0")
    assert starts(hosts) == [2, 2, 2, 2]


def test_a_rolling_restart_does_not_wait_for_a_port_that_only_the_inventory_has(hosts):
    hosts.edit("controller_port: 9093", "controller_port: 9193")
    assert "!" not in hosts("restart --rolling --timeout 0")


@pytest.mark.parametrize(
    ("option", "result"),
    [("", "host4  stopped"), ("--dry-run", "Would stop the nodes of host4.\nNothing was changed.")],
)
def test_stop_warns_of_a_partition_that_goes_offline(hosts, option, result):
    hosts.script("topic only 4:4:4")
    assert hosts(f"stop host4 {option}") == f"{result}\n! Warning: without node 4, 1 partition would be offline."


def test_a_harmless_stop_is_quiet(hosts):
    hosts.script("topic orders 4:432:432\ntopic elsewhere 1:1:1")
    assert hosts("stop host4") == "host4  stopped"


@pytest.mark.parametrize(
    ("moment", "starts_of_host1"), [("close-ports", 1), ("serve", 2)], ids=["before the prompt ends", "during restarts"]
)
def test_remove_keeps_a_host_that_has_got_a_partition_meanwhile(hosts, moment, starts_of_host1):
    hosts.edit("settings: {}", "settings: {num.partitions: 2}")
    hosts.hosts["host1"].hooks[moment] = lambda: hosts.script("topic late 4:4:4")
    assert hosts("remove host4 --yes").endswith(DRAIN_FIRST)
    assert hosts.hosts["host4"].servers
    assert hosts.hosts["host1"].starts == starts_of_host1


def test_remove_ignores_new_partitions_on_other_hosts(hosts):
    hosts.hosts["host2"].hooks["close-ports"] = lambda: hosts.script("topic late 1:1:1")
    assert "!" not in hosts("remove host4 --yes")
    assert (hosts.hosts["host4"].servers, [*hosts.world.brokers]) == ({}, [1, 2, 3])


@pytest.mark.parametrize("option", ["", "--accept-data-loss"])
def test_a_broker_that_leads_and_responds_is_not_lost_with_its_ssh(hosts, option):
    hosts.script("topic only 4:4:4")
    hosts.hosts["host4"].deny_ssh()
    assert hosts(f"remove host4 --yes {option}") == DRAIN_FIRST


@pytest.mark.parametrize(
    "state",
    ["topic only 4:4:4\nmute 4", "topic only -:4::4\nbroker 4 gone", "topic only -:4::4"],
    ids=["not fenced yet", "fenced", "responds but cannot lead"],
)
def test_a_host_that_cannot_be_drained_can_be_given_up(hosts, state):
    hosts.script(state)
    hosts.hosts["host4"].deny_ssh()
    assert "add --accept-data-loss" in hosts("remove host4 --yes")
    assert "the records of only-0 are lost" in hosts("remove host4 --accept-data-loss --dry-run")


def test_remove_loses_only_the_records_that_it_has_listed(hosts):
    hosts.script("topic only -:4::4\nmute 4")
    hosts.hosts["host4"].deny_ssh()
    hosts.hosts["host2"].hooks["close-ports"] = lambda: hosts.script("topic late 4:4:4")
    assert hosts("remove host4 --yes --accept-data-loss").endswith(
        "! host4 was not removed: meanwhile, it has become the only host with all records of late-0.\n"
        "! Repeat the command.\nexit 1"
    )
