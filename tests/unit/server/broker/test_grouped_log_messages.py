"""Lines about many partitions."""

import asyncio
from collections.abc import Collection
from random import Random

from kcli_server.broker.grouped_log_messages import DELAY_MS, GroupedLogMessages
from kcli_server.model.name_summary import summarize_names
from tests.sim.loop import simulate


def test_names_with_a_reason_in_common_are_reported_together_after_a_moment() -> None:
    messages: list[tuple[list[str], str]] = []

    def tell(names: Collection[str], reason: str) -> None:
        messages.append((list(names), reason))

    async def main() -> None:
        summary = GroupedLogMessages(tell)
        for name, reason in (("a", "x"), ("b", "y"), ("c", "x"), ("a", "x")):
            summary.add(name, reason)
        assert messages == []
        await asyncio.sleep(DELAY_MS / 1000 + 0.01)
        assert messages == [(["a", "c"], "x"), (["b"], "y")]
        summary.add("d", "x")
        summary.flush()
        assert messages[2:] == [(["d"], "x")]

    simulate(main(), Random(0))


def test_of_many_names_some_are_said() -> None:
    assert summarize_names(["b", "a"]) == "a, b"
    assert summarize_names([f"t-{index}" for index in range(5000)]) == "t-0, t-1, t-10 and 4,997 more partitions"
