"""How long a broker takes to store SCRAM credentials. Their hashes are made up, so that the client has no work."""

import os
from collections.abc import Iterator
from time import perf_counter

from benchmarks.bench import Bench, Row
from benchmarks.measures import WAIT_S
from kcli_protocol.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    ScramCredentialUpsertion,
)
from tests.support.servers.nodes import Node
from tests.support.workloads.raw_client import RawClient

USERS, USERS_PER_REQUEST = 30_000, 500
SCRAM_SHA_256, ITERATIONS = 1, 4096


def credentials(bench: Bench) -> Iterator[Row]:
    count = bench.records(USERS)
    for node in bench.ours, bench.theirs:
        write_credentials(node, count)
    seconds = bench.both(lambda node: write_credentials(node, count))
    yield Row(f"{count:,} SCRAM credentials written", "s", seconds)


def write_credentials(node: Node, count: int) -> float:
    """Give new passwords to this many users, the same users each time. Returns the seconds."""
    upsertions = [
        ScramCredentialUpsertion(f"user-{number}", SCRAM_SHA_256, ITERATIONS, os.urandom(20), os.urandom(32))
        for number in range(count)
    ]
    with RawClient(node.bootstrap, wait_s=WAIT_S) as client:
        started = perf_counter()
        for start in range(0, count, USERS_PER_REQUEST):
            request = AlterUserScramCredentialsRequest(upsertions=upsertions[start : start + USERS_PER_REQUEST])
            assert not any(result.error_code for result in client.call(request).results)
        return perf_counter() - started
