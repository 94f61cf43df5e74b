"""`kcli perf max` at its full length, on brokers with a known ceiling. Each check takes up to five minutes."""

import json
from collections.abc import Callable
from typing import Any

from tests.conformance.checks import Bench
from tests.support.broker import kcli
from tests.support.nodes import Node

QUOTA_BYTES = 4_000_000
# Pauses of a busy machine stay below this limit.
GENEROUS_P99 = "2s"
SECONDS = 600


def search(bootstrap: str, p99: str, exit_code: int) -> Any:
    done = kcli("perf", "max", "--p99", p99, "--output", "json", "--bootstrap-server", bootstrap, seconds=SECONDS)
    assert done.returncode == exit_code, done.stderr.decode()
    assert b"perf-max" not in kcli("topics", "--list", "--bootstrap-server", bootstrap).stdout, "its topic remains"
    return json.loads(done.stdout)


def quota(kind: type[Node]) -> Callable[[Bench], str]:
    """The result is within 10 % of a quota, although the quota allows a burst at first."""

    def check(bench: Bench) -> str:
        with kind(bench.folder / f"ceiling-{kind.__name__}") as broker:
            entity = ("--entity-type", "clients", "--entity-default", "--bootstrap-server", broker.bootstrap)
            altered = kcli("configs", "--alter", *entity, "--add-config", f"producer_byte_rate={QUOTA_BYTES}")
            assert altered.returncode == 0, altered.stderr.decode()
            result = search(broker.bootstrap, GENEROUS_P99, exit_code=0)
        assert result["limited_by"] == "quota", result["reason"]
        assert abs(result["bytes_per_second"] / QUOTA_BYTES - 1) <= 0.1, result["bytes_per_second"]
        return f"{result['bytes_per_second']:,} bytes/s after {len(result['steps'])} steps"

    return check
