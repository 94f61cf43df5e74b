"""Full-length `kcli perf max` runs on brokers with a known throughput limit. A check takes minutes."""

import json
from collections.abc import Callable
from typing import Any

from tests.conformance.campaign.checks import Bench
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import Node
from tests.support.waiting import free_port

QUOTA_BYTES = 4_000_000
# Pauses of a busy machine stay below this limit.
GENEROUS_P99 = "2s"
SECONDS = 1200


def search(bootstrap: str, p99: str, exit_code: int) -> Any:
    done = kcli("perf", "max", "--p99", p99, "--output", "json", "--bootstrap-server", bootstrap, seconds=SECONDS)
    assert done.returncode == exit_code, done.stderr.decode()
    assert b"perf-max" not in kcli("topics", "--list", "--bootstrap-server", bootstrap).stdout, "its topic remains"
    return json.loads(done.stdout)


def quota(kind: type[Node]) -> Callable[[Bench], str]:
    """Return a check that `perf max` finds a rate within 10% of a quota, although the quota allows an initial burst."""

    def check(bench: Bench) -> str:
        with kind(bench.directory / f"ceiling-{kind.__name__}") as broker:
            entity = ("--entity-type", "clients", "--entity-default", "--bootstrap-server", broker.bootstrap)
            altered = kcli("configs", "--alter", *entity, "--add-config", f"producer_byte_rate={QUOTA_BYTES}")
            assert altered.returncode == 0, altered.stderr.decode()
            result = search(broker.bootstrap, GENEROUS_P99, exit_code=0)
        assert result["limited_by"] == "quota", result["reason"]
        assert abs(result["bytes_per_second"] / QUOTA_BYTES - 1) <= 0.1, result["bytes_per_second"]
        return f"{result['bytes_per_second']:,} bytes/s after {len(result['steps'])} steps"

    return check


def delay(bench: Bench) -> str:
    """Check that `perf max` finds no rate if every response is delayed beyond the latency limit."""
    directory, port = ("--dir", str(bench.directory / "delayed")), free_port()
    try:
        for words in (
            ("up", "--port", str(port), "--controller-port", str(free_port())),
            ("fault", "--request", "Produce", "--delay", "2s"),
        ):
            done = kcli("cluster", *words, *directory)
            assert done.returncode == 0, done.stderr.decode()
        result = search(f"localhost:{port}", "50ms", exit_code=2)
    finally:
        kcli("cluster", "down", *directory)
    assert (result["records_per_second"], result["limited_by"]) == (None, "cluster"), result["reason"]
    return f"no rate after {len(result['steps'])} steps"
