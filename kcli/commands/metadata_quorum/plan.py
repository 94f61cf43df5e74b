"""The controllers' quorum: the lag of its followers, and the configs of a controller that is added.

Source: KIP-836 (describe), KIP-853 (adding and removing voters).
"""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model.nodes import Quorum, QuorumReplica
from kcli.errors import Failure

STATUS_OR_REPLICATION = "One of --status or --replication must be specified with describe sub-command"
WRONG_VOTER = ("INVALID_REQUEST", "VOTER_NOT_FOUND")
DESCRIBE = ("metadata-quorum", "describe", "--status")
ADVICE = {  # by error code
    "DUPLICATE_VOTER": "Remove the voter with that id first, or give the new controller another node.id and format it.",
    **dict.fromkeys(WRONG_VOTER, "To see the ids and directories of the voters:"),
    "REQUEST_TIMED_OUT": "Check that the controller is running and can reach the others, and try again.",
    "UNSUPPORTED_VERSION": "The voters are fixed by controller.quorum.voters until kraft.version is upgraded to 1.",
}
VALID = "Is this a valid controller configuration file?"


class Lag(NamedTuple):
    """The lag of the slowest voter. `time_ms` is -1 if it is unknown."""

    records: int
    time_ms: int


class NewController(NamedTuple):
    """A controller as its server.properties describes it. Each endpoint is a listener name, a host and a port."""

    id: int
    metadata_directory: str
    endpoints: tuple[tuple[str, str, int], ...]


def check_describe(*, status: bool, replication: bool, human_readable: bool) -> None:
    """Validate the options of `describe` in the same order as Kafka's tool. Raises Failure."""
    if status and replication:
        raise Failure("Only one of --status or --replication should be specified with describe sub-command")
    if not (status or replication):
        raise Failure(STATUS_OR_REPLICATION)
    if human_readable and not replication:
        raise Failure("The option --human-readable is only supported along with --replication")


def leader(quorum: Quorum) -> QuorumReplica:
    """The voter that leads the quorum. Raises Failure if there is none."""
    for voter in quorum.voters:
        if voter.id == quorum.leader:
            return voter
    raise Failure("The quorum currently has no leader.", "An election may be in progress. Try again.")


def max_lag(quorum: Quorum) -> Lag:
    """The lag of the slowest voter."""
    leader_replica = leader(quorum)
    slowest = min(quorum.voters, key=lambda voter: voter.log_end_offset)
    records = leader_replica.log_end_offset - slowest.log_end_offset
    if slowest.id == leader_replica.id:
        return Lag(records, 0)
    has_times = leader_replica.last_caught_up_timestamp_ms >= 0 and slowest.last_caught_up_timestamp_ms >= 0
    return Lag(
        records, leader_replica.last_caught_up_timestamp_ms - slowest.last_caught_up_timestamp_ms if has_times else -1
    )


def age_ms(timestamp_ms: int, now_ms: int, what: str) -> int:
    """Return the age of a timestamp, or -1 for -1. Raises Failure if it is in the future, which means clock drift."""
    if timestamp_ms == -1:
        return -1
    if not 0 < timestamp_ms <= now_ms:
        raise Failure(
            f"Error while computing relative time, possible drift in system clock.\n"
            f"Current timestamp is {now_ms}, {what} timestamp is {timestamp_ms}"
        )
    return now_ms - timestamp_ms


def added(configs: Mapping[str, str]) -> NewController:
    """Parse the server.properties of a controller that is to be added. Raises Failure with Kafka's messages."""
    if "node.id" not in configs:
        raise Failure(f"node.id not found in configuration file. {VALID}")
    if not configs["node.id"].strip().lstrip("-").isdigit():
        raise Failure(f"node.id is not a number in configuration file: {configs['node.id']}. {VALID}")
    node = int(configs["node.id"])
    if node < 0:
        raise Failure(f"node.id was negative in configuration file. {VALID}")
    if "controller" not in _words(configs.get("process.roles", "")):
        raise Failure(f"process.roles did not contain 'controller' in configuration file. {VALID}")
    directories = _words(configs.get("metadata.log.dir", "")) or _words(
        configs.get("log.dirs", configs.get("log.dir", ""))
    )
    if not directories:
        raise Failure(f"Neither metadata.log.dir nor log.dirs were found. {VALID}")
    return NewController(node, directories[0], _endpoints(configs))


def _endpoints(configs: Mapping[str, str]) -> tuple[tuple[str, str, int], ...]:
    """Return the endpoints of the controller listeners, from advertised.listeners or else from listeners."""
    names = _words(configs.get("controller.listener.names", ""))
    if not names:
        raise Failure(f"controller.listener.names was not found. {VALID}")
    addresses = {}
    for text in _words(configs.get("listeners", "")) + _words(configs.get("advertised.listeners", "")):
        name, separator, rest = text.partition("://")
        host, colon, port = rest.rpartition(":")
        if separator and colon and port.isdigit():
            addresses[name] = (name, host.strip("[]") or "localhost", int(port))
    for name in names:
        if name not in addresses:
            raise Failure(f"Cannot find information about controller listener name: {name}")
    return tuple(addresses[name] for name in names)


def _words(text: str) -> list[str]:
    return [word for word in map(str.strip, text.split(",")) if word]
