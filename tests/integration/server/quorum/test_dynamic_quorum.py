"""Dynamic quorums (KIP-853): formatting, and adding, removing and replacing voters.

The voters of a dynamic quorum are stored in the metadata log.
"""

import contextlib
import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.ids import uuid_text
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.nodes import HOST
from tests.support.waiting import SLOW_STEP_S, until


class Member(Broker):
    """A combined node of a dynamic quorum; the extra positional arguments are passed to the format command."""

    def __init__(self, directory: Path, node_id: int, first_port: int, *format_options: str, **properties: str) -> None:
        super().__init__(
            directory, {name.replace("_", "."): value for name, value in properties.items()}, node_id=node_id
        )
        self.format_options = format_options
        del self.properties["controller.quorum.voters"]
        self.properties["controller.quorum.bootstrap.servers"] = f"{HOST}:{first_port or self.controller_port}"

    def format_command(self) -> list[str]:
        return [*super().format_command(), *self.format_options]

    @property
    def directory_id(self) -> str:
        lines = (self.data / "meta.properties").read_text().splitlines()
        return next(line.removeprefix("directory.id=") for line in lines if line.startswith("directory.id="))


def run(node: Broker, *line: str) -> tuple[int, str, str]:
    tool, *rest = line
    result = kcli(tool, "--bootstrap-server", node.bootstrap, *rest)
    return result.returncode, result.stdout.decode(), result.stderr.decode()


def status(node: Broker) -> dict[str, Any]:
    code, out, err = run(node, "metadata-quorum", "describe", "--status", "--output", "json")
    assert code == 0, err
    status_document: dict[str, Any] = json.loads(out)
    return status_document


def members(node: Broker) -> tuple[list[int], list[int]]:
    quorum = status(node)
    return tuple([replica["id"] for replica in quorum[kind]] for kind in ("currentVoters", "currentObservers"))  # type: ignore[return-value]


@pytest.fixture
def stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as stack:
        yield stack


def begin(stack: contextlib.ExitStack, *nodes: Member) -> None:
    for node in nodes:
        node.format()
        stack.callback(node.stop)
        node.launch()
    for node in nodes:
        node.wait_ready()


def add(broker: Broker, new: Member) -> tuple[int, str, str]:
    return run(broker, "metadata-quorum", "--command-config", str(new.config), "add-controller")


def remove(via: Broker, node: int, directory_id: str) -> tuple[int, str, str]:
    line = ("remove-controller", "--controller-id", str(node), "--controller-directory-id", directory_id)
    return run(via, "metadata-quorum", *line)


def test_controllers_are_added_to_and_removed_from_a_dynamic_quorum(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    first = Member(tmp_path / "1", 1, 0, "--standalone")
    others = [Member(tmp_path / str(n), n, first.controller_port, "--no-initial-controllers") for n in (2, 3)]
    two, three = others
    begin(stack, first, two, three)
    assert members(first) == ([1], [2, 3])

    for new in others:
        assert add(first, new) == (
            0,
            f"Added controller {new.node_id} with directory id {new.directory_id} and endpoints: "
            f"CONTROLLER://{HOST}:{new.controller_port}\n",
            "",
        )
    assert members(two) == ([1, 2, 3], [])
    code, out, err = add(first, two)
    assert (code, out) == (1, "")
    assert err.startswith(f"The voter id for ReplicaKey(id=2, directoryId={two.directory_id}) is already part of")

    # The leader removes itself, and continues as an observer.
    leader = next(node for node in (first, two, three) if node.node_id == status(first)["leaderId"])
    remaining = [node for node in (first, two, three) if node is not leader]
    assert remove(leader, leader.node_id, leader.directory_id) == (
        0, f"Removed KRaft controller {leader.node_id} with directory id {leader.directory_id}\n", "",
    )  # fmt: skip
    until(
        lambda: members(remaining[0]) == ([n.node_id for n in remaining], [leader.node_id]),
        10,
        "the leader among the observers",
        SLOW_STEP_S,
    )
    assert run(leader, "topics", "--create", "--topic", "after")[0] == 0
    code, out, err = remove(remaining[0], leader.node_id, leader.directory_id)
    gone, *stay = [f"ReplicaKey(id={n.node_id}, directoryId={n.directory_id})" for n in (leader, *remaining)]
    assert (code, out, err.splitlines()[0]) == (
        1,
        "",
        f"Cannot remove voter {gone} from the set of voters [{', '.join(stay)}]",
    )
    leader.restart()
    assert members(remaining[0])[0] == [n.node_id for n in remaining]


@pytest.mark.long
def test_reformatted_voter_is_an_observer_until_it_rejoins(tmp_path: Path, stack: contextlib.ExitStack) -> None:
    """The vote was on the lost disk, so the node becomes an observer, logs why, and rejoins if auto-join is on."""
    directories = {n: uuid_text(UUID(int=(n << 100) + n)) for n in (1, 2, 3)}
    nodes = [Member(tmp_path / str(n), n, 0) for n in directories]
    voters = ",".join(f"{n.node_id}@{HOST}:{n.controller_port}:{directories[n.node_id]}" for n in nodes)
    for node in nodes:
        node.format_options = ("--initial-controllers", voters)
        node.properties["controller.quorum.bootstrap.servers"] = f"{HOST}:{nodes[0].controller_port}"
    begin(stack, *nodes)
    first, _, three = nodes
    assert [voter["directoryId"] for voter in status(first)["currentVoters"]] == list(directories.values())

    three.stop()
    shutil.rmtree(three.data)
    three.format_options = ("--no-initial-controllers",)
    three.format()
    three.start()
    until(lambda: "it was reformatted, and is only an observer" in three.log, 20, "what is wrong, in the log")
    assert members(first) == ([1, 2, 3], [3])

    three.stop()
    three.properties["controller.quorum.auto.join.enable"] = "true"
    three.start()
    expected = [directories[1], directories[2], three.directory_id]
    until(
        lambda: [voter["directoryId"] for voter in status(first)["currentVoters"]] == expected,
        40,
        "the voter's new disk",
        SLOW_STEP_S,
    )
