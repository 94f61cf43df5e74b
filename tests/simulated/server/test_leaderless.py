"""What the active controller logs when partitions lose their leader, and when they get a leader again."""

import logging

import pytest

from tests.sim.one_partition import Three, play

LOGGER = "kcli_server.active_controller.leaderless_partitions"


def test_controller_logs_once_when_a_partition_loses_its_leader_and_once_on_recovery(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def main(three: Three) -> None:
        for broker in (1, 2, 3):
            three.nodes.crash(broker)
        await three.until(lambda: any("no leader" in line for line in warnings()))
        for broker in (1, 2, 3):
            three.nodes.launch(broker)
        await three.until(lambda: any("again" in line for line in warnings()))

    def warnings() -> list[str]:
        return [record.getMessage() for record in caplog.records if record.name == LOGGER]

    with caplog.at_level(logging.INFO, LOGGER):
        play(main)
    lost, back = warnings()
    assert lost.startswith("no leader for t-0: ")
    assert back == "there is a leader again for t-0"
