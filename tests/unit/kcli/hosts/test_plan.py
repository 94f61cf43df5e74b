"""Data-driven tests of `kcli hosts` plans.

The data has a cluster description, the hosts' state, their problems, and what would change.

    describe          the description; prints its nodes, or what is wrong with it
    files HOST        prints the files that a host gets
    join NAME..., leave NAME   prints the hosts of the new description
    look              lines `HOST WORD...`; prints the problems, or what `up` would change

Hosts without a line are as `up` leaves them. Words: NAME=VALUE (a config that the node runs with), systemd,
unadvertised (kcli 1.2.0 wrote its configs), and those in WORDS.
"""

import json
import sys
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml

from kcli.client.model.nodes import Quorum, QuorumNode, QuorumReplica
from kcli.errors import Failure
from kcli.files import documents
from kcli.hosts import render
from kcli.hosts.model import (
    DataDirectory,
    Host,
    HostFindings,
    HostNode,
    HostsCluster,
    HostState,
    NodeProcess,
    OtherPython,
    VoterChanges,
)
from kcli.hosts.plan import changes as plan
from kcli.hosts.plan import checks, description, host_files, membership, voters
from kcli.hosts.plan.data_directories import FORMATTED
from kcli.hosts.ssh.remote import host_state
from kcli.text import shell_commands
from tests.support.golden_files import datadriven
from tests.support.machines.systems import linux_only

ROOT = Path(__file__).parents[4]
SCHEMA = jsonschema.Draft202012Validator(json.loads((ROOT / "schemas/output/hosts.schema.json").read_text()))
TEXTS = sorted(Path(__file__).parent.glob("[!i]*.txt"))
SERVER, UNKNOWN_SERVER = NodeProcess(9, 60_000, ""), "/var/lib/kafka/server-9.properties"
PROGRAM, MADE_FOR, PYTHON = "1.0-abc", "cpython-314-linux-x86_64-glibc-2.36", "/usr/bin/python3"


def state_after_up(cluster: HostsCluster, host: Host, **changes: Any) -> HostState:
    """Return the state of a host as `kcli hosts up` leaves it, with `changes` applied."""
    files = host_files.files(
        cluster, host, PROGRAM, python=PYTHON, keeper="# the keeper\n", systemd=changes.get("systemd", False)
    )
    directories = {
        path: DataDirectory(
            "node", _meta_of(cluster, member), 50 << 30, 60 << 30, True, 3 if member.node.port else 0, True
        )
        for member in host.members
        for path in member.directories
    }
    state = HostState(
        user="root",
        root=True,
        systemd=False,
        python="3.14.8",
        interpreter=PYTHON,
        platform=MADE_FOR,
        ahead_ms=0,
        writable=True,
        free_bytes=50 << 30,
        files={},
        modes={},
        programs=[PROGRAM],
        other_pythons={},
        java=True,
        has_user=True,
        directories=directories,
        former_home=cluster.directory,
        former_directories={},
        names={peer.address: ["10.0.0.9"] for peer in cluster.hosts if peer is not host},
        servers={
            member.properties: NodeProcess(7, 60_000, host_files.start_digest(cluster, member, PROGRAM))
            for member in host.members
        },
        has_keeper=True,
    )
    files |= plan.formatted_file(cluster, host, state)
    texts, modes = ({path: file[index] for path, file in files.items()} for index in (0, 1))
    return state._replace(files=texts, modes=modes, **changes)


def _meta_of(cluster: HostsCluster, member: HostNode) -> dict[str, str]:
    return {"cluster.id": cluster.id, "node.id": str(member.node.id), "directory.id": f"id-{member.node.id}"}


def _with_first_directory(state: HostState, **change: Any) -> HostState:
    """Return the host state with changes to its first data directory."""
    (path, directory), *rest = state.directories.items()
    return state._replace(directories={path: directory._replace(**change), **dict(rest)})


def _meta(state: HostState, name: str, value: str) -> HostState:
    (directory, *_) = state.directories.values()
    return _with_first_directory(state, meta={**directory.meta, name: value})


def _empty(directory: DataDirectory) -> DataDirectory:
    return directory._replace(holds="missing", meta=None, partitions=0, metadata=False)


def _new(state: HostState) -> HostState:
    empty = {path: _empty(directory) for path, directory in state.directories.items()}
    return state._replace(servers={}, files={}, programs=[], directories=empty)


def _unformatted(state: HostState) -> HostState:
    files = {path: text for path, text in state.files.items() if not path.endswith(f"/{FORMATTED}")}
    return _with_first_directory(state._replace(servers={}, files=files), holds="missing", meta=None)


def _without_second_node(state: HostState) -> HostState:
    """Return the host state as it is before its second node is set up."""
    *_, (path, directory) = state.directories.items()
    first, second = state.servers
    files = {name: text for name, text in state.files.items() if name != second}
    formatted_file = next(name for name in files if name.endswith(f"/{FORMATTED}"))
    files[formatted_file] = "".join(
        line for line in str(files[formatted_file]).splitlines(keepends=True) if not line.startswith(f"{path}\t")
    )
    directories = {**state.directories, path: directory._replace(holds="missing", meta=None)}
    return state._replace(files=files, directories=directories, servers={first: state.servers[first]})


def _with_removed_directory(state: HostState, path: str) -> HostState:
    """Return the host state with a data directory that the description no longer lists."""
    (directory, *_) = state.directories.values()
    return state._replace(former_directories={path: directory})


def _with_unmounted_directory(state: HostState, path: str) -> HostState:
    """Return the host state with a data directory on an unmounted disk, which the description no longer lists."""
    state = _with_removed_directory(state, path)
    formatted_file = next(name for name in state.files if name.endswith(f"/{FORMATTED}"))
    previous = {path: _empty(directory) for path, directory in state.former_directories.items()}
    return state._replace(
        former_directories=previous,
        files={**state.files, formatted_file: f"{state.files[formatted_file]}{path}\tid-9\n"},
    )


def _with_program(state: HostState, program: str) -> HostState:
    """Return the host state with a different version of the program installed."""
    files = {path: (text or "").replace(PROGRAM, program) for path, text in state.files.items()}
    return state._replace(files=files, programs=[program])


WORDS = {
    "new": lambda state, _: _new(state),
    "stopped": lambda state, _: state._replace(servers={}),
    "unformatted": lambda state, _: _unformatted(state),
    "unmounted": lambda state, _: _with_first_directory(state, holds="nothing", meta=None),
    "holds": lambda state, kind: _with_first_directory(state, holds=kind, meta=None),
    "cluster": lambda state, cluster: _meta(state, "cluster.id", cluster),
    "node": lambda state, node: _meta(state, "node.id", node),
    "free": lambda state, megabytes: _with_first_directory(state, free_bytes=int(megabytes) << 20),
    "clock": lambda state, ms: state._replace(ahead_ms=int(ms)),
    "unknown": lambda state, name: state._replace(names={**state.names, name: []}),
    "unit": lambda state, text: state._replace(files={**state.files, host_files.UNIT_PATH: text}),
    "second": lambda state, _: _without_second_node(state),
    "stranger": lambda state, _: state._replace(
        servers={**state.servers, "/var/lib/kafka/server-9.properties": SERVER}
    ),
    "gone": lambda state, path: _with_unmounted_directory(state, path),
    "left": lambda state, path: _with_removed_directory(state, path),
    "no-log": lambda state, _: _with_first_directory(state, metadata=False),
    "unpacked": lambda state, megabytes: state._replace(programs=[], free_bytes=int(megabytes) << 20),
    "runs": lambda state, program: _with_program(state, program),
    "holding": lambda state, partitions: _with_first_directory(state, partitions=int(partitions)),
    "alone": lambda state, _: state._replace(has_keeper=False),
    "read-only": lambda state, _: state._replace(writable=False),
    "debian-12": lambda state, _: state._replace(python="3.11.2", platform="cpython-311-linux-x86_64-glibc-2.36"),
    "mac": lambda state, _: state._replace(platform="cpython-313-macosx-14.0-arm64-musl-1.2"),
}


def state_with(cluster: HostsCluster, host: Host, words: list[str]) -> HostState:
    """Return the host state that the words of a `look` line describe."""
    old = dict(word.split("=", 1) for word in words if "=" in word)
    first = host.members[0]
    before = host._replace(members=(first._replace(configs={**first.configs, **old}), *host.members[1:]))
    if "unadvertised" in words:
        before = description.without_advertised_controller(before)
    state = state_after_up(cluster, before, systemd="systemd" in words)
    for word in words:
        kind, _, value = word.partition(":")
        if "=" not in word and kind not in ("systemd", "unadvertised"):
            state = WORDS[kind](state, value)
    return state


class Script:
    def __init__(self) -> None:
        self.cluster: HostsCluster
        self.document: dict[str, Any]

    def __call__(self, command: str) -> str:
        first, _, rest = command.partition("\n")
        word, *arguments = first.split()
        try:
            return getattr(self, f"_{word}")(rest, *arguments)
        except Failure as failure:
            return "\n".join(failure.lines) + (f" {shell_commands.line(failure.command)}" if failure.command else "")

    def _describe(self, text: str) -> str:
        document = yaml.safe_load(text)
        documents.check(document, "hosts", "cluster.yaml")
        self.cluster, self.document = description.parse_description(document), document
        return "\n".join(
            f"{host.name}: node {member.node.id}, {','.join(member.node.roles)}, {','.join(member.directories)}"
            for host in self.cluster.hosts
            for member in host.members
        )

    def _files(self, rest: str, name: str, systemd: str = "") -> str:
        (host,) = description.choose_hosts(self.cluster, [name])
        files = host_files.files(
            self.cluster, host, PROGRAM, python=PYTHON, keeper="# the keeper\n", systemd=bool(systemd)
        )
        return "\n".join(f"== {path} {mode:o}\n{text}" for path, (text, mode) in files.items())

    def _look(self, rest: str) -> str:
        cluster, words = self.cluster, {line.split()[0]: line.split()[1:] for line in rest.splitlines()}
        states = {host.name: state_with(cluster, host, words.get(host.name, [])) for host in cluster.hosts}
        findings = {host.name: checks.check_host(cluster, host, states[host.name]) for host in cluster.hosts}
        SCHEMA.validate(render.checked_data(states, findings))
        for name, clock in checks.check_clocks(states).items():
            findings[name] = HostFindings(findings[name].wrong + clock.wrong, findings[name].notes + clock.notes)
        if any(host_findings != HostFindings() for host_findings in findings.values()):
            return render.checked(states, findings)
        changes = {
            host.name: plan.plan_change(cluster, host, states[host.name], PROGRAM, "# the keeper\n")
            for host in cluster.hosts
        }
        plan.check_no_downgrade(changes)
        checks.check_first_voters(cluster, states, voters.first_voters(cluster, states))
        SCHEMA.validate(render.planned_data(changes, VoterChanges()))
        return render.planned(changes, VoterChanges())

    def _join(self, rest: str, *names: str) -> str:
        return self._hosts(membership.add_hosts(self.document, names, {}, controller="controller" in rest))

    def _leave(self, rest: str, name: str) -> str:
        document, successor = membership.remove_host(self.document, name)
        return f"{self._hosts(document)}\nin its place: {successor}"

    @staticmethod
    def _hosts(document: dict[str, Any]) -> str:
        documents.check(document, "hosts", "it")
        description.parse_description(document)
        words_by_host = {"quorum": document.get("quorum"), "last_id": document.get("last_id"), **document["hosts"]}
        return "\n".join(f"{name}: {json.dumps(member)}" for name, member in words_by_host.items())

    def _stop(self, rest: str, stopping: str, *running: str) -> str:
        description.check_stop(self.cluster, stopping.split(","), running)
        return "ok"

    def _roll(self, rest: str, *names: str) -> str:
        description.check_rolling_restart(self.cluster, names)
        return "ok"


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: path.stem)
def test_host_plans_match_the_expected_output(path: Path, rewrite: bool) -> None:
    datadriven.run(path, Script(), rewrite=rewrite)


def test_new_descriptions_are_valid() -> None:
    for names in (["h1"], ["10", "no"], ["10.0.0.1", "h-2.example.org", "h_3"], ["a", "b", "c", "d", "e"]):
        text = description.new_description(names, "8oKgTfwXTvOPGWGdX6gbcQ")
        documents.check(yaml.safe_load(text), "hosts", "it")
        cluster = description.parse_description(yaml.safe_load(text))
        assert [host.name for host in cluster.hosts] == names
        assert len(cluster.voters) == (3 if len(names) >= 3 else 1)


@pytest.mark.parametrize(
    ("server", "quorum", "advertised"),
    [
        ("kcli", "dynamic", ["PLAINTEXT://h1:9092,CONTROLLER://h1:9093", "CONTROLLER://[fd00::2]:9093"]),
        ("kcli", "static", ["PLAINTEXT://h1:9092,CONTROLLER://h1:9093", "CONTROLLER://[fd00::2]:9093"]),
        ("kafka", "dynamic", ["PLAINTEXT://h1:9092,CONTROLLER://h1:9093", "CONTROLLER://[fd00::2]:9093"]),
        ("kafka", "static", ["PLAINTEXT://h1:9092", None]),  # Kafka before 3.9 rejects the listener
    ],
)
def test_controllers_advertise_the_address_of_the_inventory(server: str, quorum: str, advertised: list[str]) -> None:
    hosts = {
        "h1": {"id": 1, "roles": ["broker", "controller"]},
        "h2": {"id": 2, "roles": ["controller"], "address": "fd00::2"},
        "h3": {"id": 3},
    }
    document = {"cluster_id": "a", "server": server, "program": "/opt/kafka", "quorum": quorum, "hosts": hosts}
    configs = [host.members[0].configs for host in description.parse_description(document).hosts]
    assert [own.get("advertised.listeners") for own in configs] == [*advertised, "PLAINTEXT://h3:9092"]


@pytest.mark.parametrize(
    ("node", "port", "is_old"),
    [(2, 9193, True), (2, 9093, False), (1, 9193, False), (3, 9193, False), (4, 9193, False), (5, 9193, False)],
    ids=["follower", "same port", "leader", "new disk", "no address", "observer"],
)
def test_only_a_follower_corrects_its_address_in_the_quorum(node: int, port: int, is_old: bool) -> None:
    members = tuple(QuorumReplica(voter, "old", 0, 1, 1) for voter in (1, 2, 3, 4))
    observers = tuple(QuorumReplica(observer, "new", 0, 2, 2) for observer in (3, 5))
    addresses = tuple(QuorumNode(listed, (("CONTROLLER", f"Host{listed}", 9093),)) for listed in (1, 2, 3, 5))
    assert voters.has_old_address(Quorum(1, 1, 0, members, observers, addresses), node, (f"HOST{node}", port)) == is_old


@pytest.mark.parametrize("cores", [0, 65])
def test_the_number_of_brokers_on_a_host_is_limited(cores: int) -> None:
    with pytest.raises(Failure, match=f"--cores {cores}: a host has 1 to 64 brokers."):
        description.new_description(["h1"], "8oKgTfwXTvOPGWGdX6gbcQ", cores)


def one_host():
    cluster = description.parse_description(
        {
            "version": 1,
            "cluster_id": "8oKgTfwXTvOPGWGdX6gbcQ",
            "hosts": {"h1": {"id": 1, "roles": ["broker", "controller"]}},
        }
    )
    return cluster, cluster.hosts[0]


def test_an_installed_program_keeps_its_python_after_the_host_has_got_a_newer_one():
    cluster, host = one_host()
    older = {"0.9-old": OtherPython("python3.11", "/usr/bin/python3.11")}
    state = state_after_up(cluster, host, programs=[PROGRAM, "0.9-old"], other_pythons=older)
    assert checks.check_host(cluster._replace(program="0.9"), host, state).wrong == ()
    rollback = plan.plan_change(cluster, host, state, "0.9-old", "# the keeper\n")
    launcher, _ = rollback.write["/var/lib/kafka/kcli"]
    assert "exec /usr/bin/python3.11 -P -m kcli" in launcher
    assert plan.plan_change(cluster, host, state, PROGRAM, "# the keeper\n").write == {}


def test_a_rollback_is_rejected_if_the_python_of_its_program_is_gone():
    cluster, host = one_host()
    older = {"0.9-old": OtherPython("python3.11", None)}
    state = state_after_up(cluster, host, programs=[PROGRAM, "0.9-old"], other_pythons=older)
    assert checks.check_host(cluster._replace(program="0.9"), host, state).wrong == (
        "kcli 0.9-old is compiled for python3.11: install it for all users, on the PATH",
    )
    assert checks.check_host(cluster, host, state).wrong == ()


def test_an_earlier_version_may_use_the_python_that_the_host_prefers():
    cluster, host = one_host()
    state = state_after_up(cluster, host, programs=[PROGRAM, "0.9-old"])
    assert checks.check_host(cluster._replace(program="0.9"), host, state).wrong == ()


@linux_only("the agent reads /proc")
def test_the_agent_finds_the_python_of_each_program_by_its_compiled_packages(tmp_path, monkeypatch):
    own_minor = sys.version_info.minor
    for program, minor in (("1.0-a", 9), ("2.0-b", 11), ("2.0-d", 12), ("3.0-c", own_minor)):
        package = tmp_path / "program" / program / "orjson"
        package.mkdir(parents=True)
        (package / f"orjson.cpython-3{minor}-x86_64-linux-gnu.so").touch()
    (tmp_path / "python3.11").touch(0o755)
    linked = tmp_path / "opt" / "python3.12"
    linked.parent.mkdir()
    linked.touch(0o755)
    (tmp_path / "python3").symlink_to(linked)
    monkeypatch.setenv("PATH", str(tmp_path))
    request = {"home": str(tmp_path), "cluster": "c", "formatted": "formatted", "user": None}
    state = host_state.describe(request | {"files": [], "directories": [], "names": []})
    assert state["other_pythons"] == {
        "1.0-a": ("python3.9", None),
        "2.0-b": ("python3.11", str(tmp_path / "python3.11")),
        "2.0-d": ("python3.12", str(linked.resolve())),
    }
