"""Log messages about many partitions are grouped by reason."""

import asyncio
from collections.abc import Collection
from random import Random

from kcli_server.broker.grouped_log_messages import DELAY_MS, GroupedLogMessages
from kcli_server.model.name_summary import summarize_names
from tests.sim.loop import simulate


def test_partitions_with_the_same_reason_are_logged_together_after_a_delay() -> None:
    messages: list[tuple[list[str], str]] = []

    def record(names: Collection[str], reason: str) -> None:
        messages.append((list(names), reason))

    async def main() -> None:
        summary = GroupedLogMessages(record)
        for name, reason in (("a", "x"), ("b", "y"), ("c", "x"), ("a", "x")):
            summary.add(name, reason)
        assert messages == []
        await asyncio.sleep(DELAY_MS / 1000 + 0.01)
        assert messages == [(["a", "c"], "x"), (["b"], "y")]
        summary.add("d", "x")
        summary.flush()
        assert messages[2:] == [(["d"], "x")]

    simulate(main(), Random(0))


def test_summarize_names_lists_three_and_counts_the_rest() -> None:
    assert summarize_names(["b", "a"]) == "a, b"
    assert summarize_names([f"t-{index}" for index in range(5000)]) == "t-0, t-1, t-10 and 4,997 more partitions"
