"""Runs many programs concurrently on a new broker, so that they share the waits for the cleaner and for restarts."""

import os
from collections.abc import Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from time import monotonic
from typing import Any

from kcli.clock import wall_clock_ms
from kcli_server.log import checkpoint_formats, file_names
from tests.campaigns.differential import consumers
from tests.campaigns.differential.batches import Timeline
from tests.campaigns.differential.player import FOREVER_MS, RESTART, SETTLE, Player
from tests.support.golden_files.questions import RequestRunner
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS, Node
from tests.support.waiting import SLOW_STEP_S, until

THREADS = 16
QUIET_S = 2.0  # kcli checks retention once a second
CLEANER_PATIENCE_S = 8.0  # without any change, although the cleaner has not reached the expected offsets
SETTLE_TIMEOUT_S = 600
PROPERTIES = SMALL_INTERNAL_TOPICS | {
    "share.coordinator.state.topic.num.partitions": "1",
    "log.initial.task.delay.ms": "0",
    "log.retention.check.interval.ms": "300",
    "log.cleaner.backoff.ms": "200",
    "log.cleaner.dedupe.buffer.size": str(2 << 20),
    "log.segment.delete.delay.ms": "0",
    "log.index.size.max.bytes": "100000",
    "producer.id.expiration.ms": str(FOREVER_MS),
    "transaction.max.timeout.ms": str(FOREVER_MS),
    "broker.session.timeout.ms": "60000",
}


def play_all(broker_kind: type[Node], directory: Path, programs: Sequence[Sequence[str]]) -> list[list[str]]:
    """Run all programs on a new broker, and return each program's step results."""
    timeline = Timeline(wall_clock_ms())
    with broker_kind(directory, PROPERTIES) as node, ThreadPoolExecutor(THREADS) as threads:
        with RequestRunner(node.bootstrap) as runner:
            runner.wait_for_coordinators()
        players = [Player(node, f"program-{number}", timeline) for number in range(len(programs))]
        plays = {player: player.play(program) for player, program in zip(players, programs, strict=True)}
        waits: dict[Player, str] = {}
        ready: dict[Player, Any] = dict.fromkeys(players)
        while ready:
            events = threads.map(_resume, [plays[player] for player in ready], ready.values())
            waits |= {player: event for player, event in zip(ready, events, strict=True) if event}
            ready = _serve_next(node, waits)
    return [player.results for player in players]


def _resume(play: Generator[str, Any], value: Any) -> str | None:
    with suppress(StopIteration):
        return play.send(value)
    return None


def _serve_next(node: Node, waits: dict[Player, str]) -> dict[Player, Any]:
    """Complete one kind of wait, the cheapest first.

    Return the players that may continue, with the value to send each.
    """
    if not waits:
        return {}
    event = min(waits.values(), key=lambda event: (event != SETTLE, event != RESTART, event))
    players = [player for player in waits if waits[player] == event]
    for player in players:
        del waits[player]
    if event == SETTLE:
        _wait_until_settled(node, players)
    elif event == RESTART:
        node.restart()
        for player in [*players, *waits]:
            player.reconnect()
    else:
        records = consumers.read_topics(event, node.bootstrap, [player.topic for player in players])
        return {player: records[player.topic] for player in players}
    return dict.fromkeys(players)


def _wait_until_settled(node: Node, players: Sequence[Player]) -> None:
    previous_state = None
    changed_at = monotonic()

    def has_settled() -> bool:
        nonlocal previous_state, changed_at
        cleaned = _cleaned_offsets(node)
        state = cleaned, [_files(node.data / f"{player.topic}-0") for player in players]
        if state != previous_state:
            previous_state = state
            changed_at = monotonic()
        is_cleaned = all(cleaned.get((player.topic, 0), 0) >= (player.compaction_end or 0) for player in players)
        return monotonic() - changed_at > (QUIET_S if is_cleaned else CLEANER_PATIENCE_S)

    until(has_settled, SETTLE_TIMEOUT_S, "the files to stop changing", step_s=SLOW_STEP_S)


def _cleaned_offsets(node: Node) -> dict[tuple[str, int], int]:
    path = node.data / checkpoint_formats.CLEANED
    data = path.read_bytes() if path.exists() else b""
    return checkpoint_formats.parse_offsets(data) if data else {}


def _files(directory: Path) -> tuple[set[str], bytes]:
    """The names of a partition's files, and its leader epochs, which both brokers write with a delay."""
    with suppress(FileNotFoundError):  # the topic is deleted, or new
        return set(os.listdir(directory)), (directory / file_names.EPOCHS).read_bytes()
    return set(), b""
