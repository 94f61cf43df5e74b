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
    "checks", "entry", "query",
})  # fmt: skip
# The flags that take the place of a positional argument.
INSTEAD_OF_NAMES = ("all-groups", "generate-name")


def is_further_address(word: str, previous: str) -> bool:
    """Whether a word consists of addresses that continue those of `previous`, with or without a comma between them."""
    known_ports = {address[1] for address in _addresses(previous) if address}
    return all(
        address and address[0].lower() not in PRINCIPAL_TYPES and (address[1] >= MIN_PORT or address[1] in known_ports)
        for address in _addresses(word)
    )


def may_select_partitions(command: DeclaredCommand, given: GivenOptions, word: str) -> bool:
    """Whether a change may mean a word such as orders:1025 as a partition, and would be wider without it."""
    action = given.action(command.actions)
    options = ("dry-run", "topic")
    if not all(command.option(f"--{name}") and (not action or command.takes_option(action, name)) for name in options):
        return False
    topic, _, partition = word.partition(":")
    known_parts = {str(part) for _, value in given.typed for address in _addresses(value) for part in address or ()}
    is_like_topic = re.fullmatch(r"[\w.-]+", topic) and not re.fullmatch(r"localhost|[0-9.]+", topic)
    return bool(is_like_topic) and partition.isdigit() and known_parts.isdisjoint((topic, partition))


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
