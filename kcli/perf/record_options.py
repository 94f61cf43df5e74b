"""The options for payload files, keys and headers, which `producer-perf-test` and `perf max` share."""

import re
from typing import Protocol

import click

from kcli.client.pipeline.encoding import Headers
from kcli.command_line.option_types import FILE, INT, Duration, Size
from kcli.command_line.options import together
from kcli.errors import ConfigurationError, UsageError
from kcli.perf import payloads
from kcli.perf.java_random import SplittableRandom
from kcli.perf.payloads import Payloads

NO_KEYS, IN_TURN, RANDOM = DISTRIBUTIONS = ("none", "range", "random")
MAX_KEYS = 1 << 20
MAX_HEADERS = 1000
MAX_HEADER_BYTES = 1 << 20
KEY_PATTERN = b"key-%07d"
MAX_KEY_BYTES = len(KEY_PATTERN % MAX_KEYS)  # the keys of --record-key-range are shorter
TRANSACTION_MS = 3000

payload_file = together(
    click.option("--payload-file", type=FILE, help="Pick record values at random from this file (at most 2 GiB)."),
    click.option(
        "--payload-delimiter",
        metavar="REGEX",
        default="\\n",
        help="The delimiter in --payload-file. Default: a newline.",
    ),
)
keys_and_headers = together(
    click.option("--keys", type=INT, metavar="N", default=0, help="The number of distinct keys. Default: no keys."),
    click.option("--headers", type=INT, metavar="N", default=0, help="The number of headers. Default: 0."),
    click.option("--header-size", type=Size(INT), default=16, help="The size of each header value. Default: 16."),
)
key_range = together(
    click.option("--record-key-range", type=INT, metavar="N", help="Use the numbers from 0 to N-1 as keys."),
    click.option(
        "--key-distribution",
        type=click.Choice(DISTRIBUTIONS),
        default=NO_KEYS,
        metavar="NAME",
        help="How keys are picked: range (in order) or random. Default: none.",
    ),
)
transactions = together(
    click.option("--transactional-id", metavar="ID", help="Produce in transactions with this transactional id."),
    click.option(
        "--transaction-duration-ms",
        type=Duration("ms"),
        help=f"Produce in transactions, and commit at this interval. Default with an id: {TRANSACTION_MS}.",
    ),
)


class KeysAndHeaders(Protocol):
    """The parsed command-line options that control the keys and headers of generated records."""

    @property
    def keys(self) -> int: ...
    @property
    def headers(self) -> int: ...
    @property
    def header_size(self) -> int: ...
    @property
    def record_key_range(self) -> int | None: ...
    @property
    def key_distribution(self) -> str: ...


def check_key_range(request: KeysAndHeaders) -> None:
    """Validate --record-key-range and --key-distribution in the same order as Kafka's tool. Raises UsageError."""
    key_count = request.record_key_range
    has_keys = request.key_distribution != NO_KEYS
    if key_count is not None and key_count <= 0:
        raise UsageError("--record-key-range should be greater than zero.")
    if has_keys and key_count is None:
        raise UsageError("--record-key-range is required when --key-distribution is 'range' or 'random'.")
    if key_count is not None and not has_keys:
        raise UsageError("--key-distribution must be 'range' or 'random' when --record-key-range is specified.")


def check_keys_and_headers(request: KeysAndHeaders) -> None:
    """Validate --keys, --headers and --header-size, which Kafka's tool does not have. Raises UsageError."""
    for name, number, high in (
        ("keys", request.keys, MAX_KEYS),
        ("headers", request.headers, MAX_HEADERS),
        ("header-size", request.header_size, MAX_HEADER_BYTES),
    ):
        if not 0 <= number <= high:
            raise UsageError(f"--{name} must be a number from 0 to {high}.")
    if request.keys and request.record_key_range:
        raise UsageError("--keys and --record-key-range cannot be specified together.")


def read_payload_file(path: str, delimiter: str) -> list[bytes]:
    """The payloads in a file. Raises Failure."""
    try:
        return payloads.read_pieces(path, delimiter)
    except re.error as error:
        raise ConfigurationError(f"--payload-delimiter is not a regular expression: {error}") from error


def with_keys(values: Payloads, request: KeysAndHeaders, *, start: int = 0, seed: int = 0) -> Payloads:
    """Add record keys to a benchmark's payloads, as selected by --keys or --key-distribution.

    Payloads that already have random keys keep them. `start` is the index of the first record.
    """
    key_count = request.record_key_range or 0
    if request.keys:
        return values._replace(keys=payloads.keys_in_turn(request.keys, start, KEY_PATTERN))
    if request.key_distribution == IN_TURN:
        return values._replace(keys=payloads.keys_in_turn(key_count, start))
    if request.key_distribution == RANDOM and values.keys is None:
        return values._replace(keys=payloads.random_keys(SplittableRandom(seed), key_count))
    return values


def make_headers(request: KeysAndHeaders) -> Headers:
    return [(f"header-{number}", b"h" * request.header_size) for number in range(request.headers)]
