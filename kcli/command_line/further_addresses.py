"""Finds the addresses that follow the value of an address option after a space: `--bootstrap-server a:9092 b:9092`.

Kafka's tools ignore them, and so does kcli. They are not added to the list, since some are ZooKeeper's. A word that may
mean something else is never ignored, because without it the command could apply to all groups, topics or principals.
"""

import re
from collections.abc import Sequence

import click

from kcli.command_line.declaration import DeclaredCommand
from kcli.command_line.given_options import GivenOptions
from kcli_protocol.addresses import parse_address

# Unless it is the port of the address before it, a lower number is more likely a partition, as in orders:1.
MIN_PORT = 1024
# Some services number their accounts, as in User:12345.
PRINCIPAL_TYPES = ("user", "group")
# The positional options and arguments whose values never look like an address. Others may: a group can be web:8080.
UNLIKE_ADDRESSES = frozenset({
    "--topic", "--reassignment-json-file", "topics", "sources", "words", "factor", "rate", "ids", "brokers", "places",
    "checks", "entry", "query", "--for",
})  # fmt: skip
# The flags that take the place of a positional argument.
INSTEAD_OF_NAMES = ("all-groups", "generate-name")


def is_further_address(word: str, previous: str) -> bool:
    """Whether a word consists of addresses that continue those of `previous`, with or without a comma between them."""
    known_ports = {address[1] for address in _addresses(previous) if address}
    return all(
        address and _may_be_host(address[0]) and (address[1] >= MIN_PORT or address[1] in known_ports)
        for address in _addresses(word)
    )


def _may_be_host(name: str) -> bool:
    return name.lower() not in PRINCIPAL_TYPES and not name.isdigit()  # 0:2000 is a partition and an offset


def may_limit_change(command: DeclaredCommand, given: GivenOptions, word: str, *, is_kafka_syntax: bool) -> bool:
    """Whether a change may mean the word as a partition, a principal or a client's host, and be wider without it.

    In Kafka's syntax, a change must spell out its partitions, but a removal of ACLs need not have a principal.
    """
    action = given.action(command.actions)

    def takes(name: str) -> bool:
        return command.option(f"--{name}") is not None and (not action or command.takes_option(action, name))

    name, _, number = word.rpartition(":")
    known_parts = {str(part) for _, value in given.typed for address in _addresses(value) for part in address or ()}
    if not takes("dry-run") or not known_parts.isdisjoint((name, number)):
        return False
    if re.fullmatch(r"\w*(:\w*)+", name):  # with the number, it may be an IPv6 address without a port
        return takes("allow-host")
    if re.fullmatch(r"localhost|\d+(\.\d+){3}", name) or not re.fullmatch(r"[\w.-]+:\d+", word):
        return False
    lacks_principal = takes("allow-principal") and not any(option.endswith("-principal") for option in given.names())
    return lacks_principal or (takes("topic") and not is_kafka_syntax)


def may_be_names(command: DeclaredCommand, given: GivenOptions, other_words: int) -> bool:
    """Whether a line with that many other plain words still takes a name that may look like an address."""
    if arguments := [param for param in command.params if isinstance(param, click.Argument)]:
        counts = [argument.nargs for argument in arguments if argument.name not in UNLIKE_ADDRESSES]
        return -1 in counts or other_words < sum(counts)
    action = given.action(command.actions)
    positional = command.positional_of(action)
    if positional is None or positional.option in UNLIKE_ADDRESSES:
        return False
    name = positional.option.lstrip("-")
    if any(map(given.has, (name, *INSTEAD_OF_NAMES))) or (action and not command.takes_option(action, name)):
        return False
    option = command.option(positional.option)
    return not other_words or (option is not None and option.multiple)


def _addresses(text: str) -> Sequence[tuple[str, int] | None]:
    return [parse_address(entry) for entry in text.split(",") if entry]
