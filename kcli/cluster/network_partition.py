"""Simulated network partitions: which nodes of a local cluster cannot connect to which."""

from collections import Counter
from collections.abc import Collection, Sequence

from kcli.client.model.nodes import LocalNode
from kcli.cluster.node_configs import connect_host
from kcli.errors import Failure

ADVICE = "Write each side as a list of node ids, such as 0,1 2,3."


def parse_sides(words: Sequence[str], nodes: Collection[int]) -> tuple[tuple[int, ...], ...]:
    """Parse the node ids on each side of a network partition: `0,1 | 2,3` or `0,1 2,3`.

    Raises Failure: there are fewer than two sides, or the cluster has no such node.
    """
    sides = []
    for side in "|".join(" ".join(words).split()).split("|"):
        ids = [word for word in side.split(",") if word]
        for word in ids:
            if not (word.isascii() and word.isdigit()):
                raise Failure(f"'{word}' is not a node id.", ADVICE)
            if int(word) not in nodes:
                known = ", ".join(map(str, sorted(nodes)))
                raise Failure(f"The cluster has no node {int(word)}: it has {known}.", ADVICE)
        if ids:
            sides.append(tuple(dict.fromkeys(map(int, ids))))
    if len(sides) < 2:
        raise Failure("A network partition needs at least two sides.", ADVICE)
    repeated = [node for node, count in Counter(node for side in sides for node in side).items() if count > 1]
    if repeated:
        raise Failure(f"Node {repeated[0]} is on two sides.", ADVICE)
    return tuple(sides)


def format_sides(sides: Sequence[Sequence[int]]) -> str:
    """Format the sides of a network partition as `0,1 | 2,3`, which `stored_sides` reads."""
    return " | ".join(",".join(map(str, side)) for side in sides)


def stored_sides(text: str) -> list[list[int]]:
    """Unlike typed sides, these may have a node that has been removed since."""
    return [[*map(int, side.split(","))] for side in text.split("|")]


def cut_off_nodes(node: int, sides: Sequence[Sequence[int]]) -> set[int]:
    """Return the nodes on the other sides of a network partition; none if `node` is on no side."""
    if not any(node in side for side in sides):
        return set()
    return {peer for side in sides if node not in side for peer in side}


def blocked_addresses(node: int, sides: Sequence[Sequence[int]], nodes: Sequence[LocalNode]) -> list[tuple[str, int]]:
    """Return the addresses that a network partition blocks for `node`."""
    other_sides = cut_off_nodes(node, sides)
    addresses = [
        address
        for peer in nodes
        if peer.id in other_sides
        for address in (
            (connect_host(peer.advertised or peer.host), peer.port),
            (connect_host(peer.host), peer.controller_port),
        )
    ]
    return [(host, port) for host, port in addresses if port is not None]
