"""The faults of `kcli cluster fault --random`: only faults that clients retry automatically.

Admin requests are not affected: many tools do not retry them, and a retry can fail.
"""

from collections.abc import Mapping, Sequence

from kcli_server.interception.rules import Effect, draw

DEFAULT_PROBABILITY = 0.1
MAX_DELAY_MS = 500
# The time from one change of leaders to the next.
LEADER_CHANGE_S = 2.0, 6.0


_DELAY, _LOST = Effect(delay_ms=MAX_DELAY_MS), Effect(lose_response=True)
_NOT_LEADER, _NO_COORDINATOR = Effect("NOT_LEADER_OR_FOLLOWER"), Effect("COORDINATOR_NOT_AVAILABLE")
_LOADING = Effect("COORDINATOR_LOAD_IN_PROGRESS")
_AT_COORDINATOR = _DELAY, _LOST, Effect("NOT_COORDINATOR"), _NO_COORDINATOR
EFFECTS: Mapping[str, Sequence[Effect]] = {
    "Produce": (
        _DELAY,
        _LOST,
        _NOT_LEADER,
        Effect("NOT_ENOUGH_REPLICAS"),
        Effect("REQUEST_TIMED_OUT", after_work=True),
    ),
    "Fetch": (_DELAY, _LOST, _NOT_LEADER),
    "ShareFetch": (_DELAY, _NOT_LEADER),
    "ListOffsets": (_DELAY, _LOST, _NOT_LEADER),
    "Metadata": (_DELAY,),
    "FindCoordinator": (_DELAY, _LOST, _NO_COORDINATOR),
    # An idempotent producer sends it to any broker, so it has no coordinator to look for.
    "InitProducerId": (_DELAY, _LOST, _LOADING),
    # After the other coordinator errors, librdkafka does not retry, and never reads the partitions.
    "OffsetFetch": (_DELAY, _LOST, _LOADING),
    **dict.fromkeys(("JoinGroup", "SyncGroup", "Heartbeat", "OffsetCommit"), _AT_COORDINATOR),
    **dict.fromkeys(("ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"), _AT_COORDINATOR),
    **dict.fromkeys(("AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn"), _AT_COORDINATOR),
}


def random_effect(seed: int, request: str, number: int) -> Effect:
    """Return the random fault for the `number`th request of the API `request`, which must be in EFFECTS."""
    effect = choose(EFFECTS[request], seed, "effect", request, number)
    if effect.delay_ms:
        return Effect(delay_ms=1 + int(effect.delay_ms * draw(seed, "delay", request, number)))
    return effect


def seconds_until_leader_change(seed: int, number: int) -> float:
    shortest, longest = LEADER_CHANGE_S
    return shortest + (longest - shortest) * draw(seed, "pause", number)


def choose[T](choices: Sequence[T], seed: int, *occasion: object) -> T:
    return choices[int(len(choices) * draw(seed, *occasion))]
