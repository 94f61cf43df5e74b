"""The differences between the group coordinators that docs/reference/broker-compatibility.md lists.

Each function accepts a mismatch only in the situation that causes it, and only with the result that the manual gives.
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.sync_group import SyncGroupRequest
from kcli_server.groups.group_coordinator_shard import EXPIRE_OFFSETS
from kcli_server.groups.modern_group_update import REBALANCE, SESSION
from tests.campaigns.differential.decisions.coordinators import GROUP, Response
from tests.campaigns.differential.decisions.group_steps import GroupStep, View
from tests.campaigns.differential.decisions.mismatches import KnownDifferences, Mismatch

PREPARING, COMPLETING = "PreparingRebalance", "CompletingRebalance"
CLASSIC_MEMBER_TYPE = 0
CONSUMER_SESSION_MS = 45_000
MEMBER_EPOCH_FIELDS = ("member_epoch", "generation_id")
GROUP_EPOCH_FIELDS = ("group_epoch", "assignment_epoch")


def _members(view: View, group_type: str = "consumer") -> dict[str, Response]:
    return {member["member_id"]: member for member in view[group_type].get("members", ())}


def _state(view: View, group_type: str = "consumer") -> str | None:
    return view[group_type].get("group_state")


def _error_codes(step: GroupStep) -> tuple[int | None, ...]:
    """Return the error codes of Apache Kafka and of kcli for the step's own request; None while it waits."""
    responses = (view["responses"].get(step.token) for view in (step.kafka, step.kcli))
    return tuple(response and response.get("error_code", ErrorCode.NONE) for response in responses)


def _is_about_target(mismatch: Mismatch) -> bool:
    """Return whether a new target assignment alone can cause the mismatch."""
    is_group_field = mismatch.field in (*GROUP_EPOCH_FIELDS, "group_state")
    return mismatch.path[0] == "consumer" and (is_group_field or "target_assignment" in mismatch.path)


# -- classic groups


def _answers_dropped_request(step: GroupStep, mismatch: Mismatch) -> bool:
    is_unanswered = mismatch.path[:-1] == ("responses",) and mismatch.kafka is None and mismatch.field != step.token
    has_removed_member = bool(_members(step.before, "classic").keys() - _members(step.kafka, "classic").keys())
    codes = ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.REBALANCE_IN_PROGRESS
    return is_unanswered and has_removed_member and mismatch.kcli["error_code"] in codes


def _waits_for_pending_member(step: GroupStep, mismatch: Mismatch) -> bool:
    is_due = step.kafka_timers.get(f"join-{GROUP}") == step.kcli_timers.get(("join", GROUP)) == 0
    is_waiting = _state(step.kcli, "classic") == PREPARING != _state(step.kafka, "classic")
    return is_due and is_waiting and step.hidden_before.is_initial_rebalance and step.had_pending_id


def _stays_rebalancing_for_pending_member(step: GroupStep, mismatch: Mismatch) -> bool:
    is_state = (mismatch.kafka, mismatch.kcli) == ("Empty", PREPARING)
    return is_state and bool(step.hidden_after.pending_ids) and not _members(step.kcli, "classic")


def _keeps_group_that_is_in_use(step: GroupStep, mismatch: Mismatch) -> bool:
    is_deleted = _state(step.kafka) is None and _state(step.kafka, "classic") is None
    is_in_use = bool(step.hidden_before.pending_ids) or step.hidden_before.has_open_transaction
    return step.kcli_timers.get(EXPIRE_OFFSETS) == 0 and is_deleted and is_in_use and mismatch.path[0] != "offsets"


def _rebalances_without_rejected_member(step: GroupStep, mismatch: Mismatch) -> bool:
    is_rejected = _error_codes(step) == (ErrorCode.GROUP_MAX_SIZE_REACHED,) * 2
    return is_rejected and (_state(step.kafka, "classic"), _state(step.kcli, "classic")) == (PREPARING, COMPLETING)


def _restarts_all_sessions_at_assignment(step: GroupStep, mismatch: Mismatch) -> bool:
    return any(
        step.kafka_timers.get(f"heartbeat-{GROUP}-{member_id}") == 0
        and member_id in _members(step.kcli, "classic")
        and isinstance(origin := step.timer_origins.get(("session", GROUP, member_id)), SyncGroupRequest)
        and origin.member_id != member_id
        for member_id in _members(step.before, "classic")
    )


def _expects_sync_from_new_id(step: GroupStep, mismatch: Mismatch) -> bool:
    removed_only_by_kcli = _members(step.kafka, "classic").keys() - _members(step.kcli, "classic").keys()
    is_due = step.kafka_timers.get(f"sync-{GROUP}") == 0
    return is_due and bool(step.replaced_ids) and removed_only_by_kcli <= step.replaced_ids


# -- consumer groups


def _accepts_repeated_static_join(step: GroupStep, mismatch: Mismatch) -> bool:
    is_accepted = _error_codes(step) == (ErrorCode.UNRELEASED_INSTANCE_ID, ErrorCode.NONE)
    return is_accepted and step.request.member_id in _members(step.before)


def _reports_unknown_member_first(step: GroupStep, mismatch: Mismatch) -> bool:
    kafka_code, kcli_code = _error_codes(step)
    is_unknown = kcli_code in (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID)
    return step.name == "ConsumerGroupHeartbeat" and kafka_code == ErrorCode.GROUP_MAX_SIZE_REACHED and is_unknown


def _resolves_regex_sooner(step: GroupStep, mismatch: Mismatch) -> bool:
    if step.hidden_after.regex_matches - step.hidden_before.regex_matches:
        return _is_about_target(mismatch)
    # That only kcli has resolved an expression without matches shows when its next subscriber starts a new epoch.
    is_resolved = (
        getattr(step.request, "subscribed_topic_regex", None),
        frozenset(),
    ) in step.hidden_before.regex_matches
    has_new_epoch = is_resolved and step.kcli["consumer"]["group_epoch"] == step.kafka["consumer"]["group_epoch"] + 1
    return has_new_epoch and (_is_about_target(mismatch) or mismatch.field == "member_epoch")


def _resolves_regex_at_own_heartbeat(step: GroupStep, mismatch: Mismatch) -> bool:
    regexes = {member_id: member["subscribed_topic_regex"] for member_id, member in _members(step.kcli).items()}
    is_of_other_member = step.name in ("ConsumerGroupHeartbeat", "JoinGroup") and not regexes.get(
        step.request.member_id
    )
    is_unresolved = any(regexes.values()) and not step.hidden_after.regex_matches
    return is_of_other_member and is_unresolved and _is_about_target(mismatch)


def _has_no_first_assignment_epoch(step: GroupStep, mismatch: Mismatch) -> bool:
    epochs = [view["consumer"].get("assignment_epoch") for view in (step.kafka, step.kcli)]
    return epochs == [1, 0] and mismatch.field in ("assignment_epoch", "group_state")


def _has_extra_group_epoch(step: GroupStep, mismatch: Mismatch) -> bool:
    """kcli notices only at the next heartbeat that the topics of a member that has left are no longer needed."""
    is_epoch = mismatch.field in (*GROUP_EPOCH_FIELDS, *MEMBER_EPOCH_FIELDS)
    return (
        is_epoch
        and _state(step.before) in ("Assigning", "Empty")
        and step.hidden_before.has_stale_hash
        and mismatch.kcli == mismatch.kafka + 1
    )


def _advances_epoch_between_revocations(step: GroupStep, mismatch: Mismatch) -> bool:
    revokes_again = (
        getattr(step.request, "member_id", None) in step.hidden_before.revoking_ids & step.hidden_after.revoking_ids
    )
    return revokes_again and mismatch.field in MEMBER_EPOCH_FIELDS and mismatch.kcli == mismatch.kafka + 1


def _keeps_assignment_epochs(step: GroupStep, mismatch: Mismatch) -> bool:
    if step.name not in ("OffsetCommit", "TxnOffsetCommit") or not step.request.group_instance_id:
        return False
    is_before_join = step.request.generation_id_or_member_epoch < step.first_epochs.get(step.request.member_id, 0)
    return is_before_join and _error_codes(step) in (
        (0, ErrorCode.STALE_MEMBER_EPOCH),
        (0, ErrorCode.ILLEGAL_GENERATION),
    )


# -- groups with members of both protocols


def _upgrades_during_first_rebalance(step: GroupStep, mismatch: Mismatch) -> bool:
    is_upgrade = step.name == "ConsumerGroupHeartbeat" and _state(step.before, "classic") == PREPARING
    has_failed = "NoSuchElementException" in step.kafka_exception
    return is_upgrade and has_failed and _error_codes(step)[1] in (ErrorCode.NONE, ErrorCode.GROUP_MAX_SIZE_REACHED)


def _keeps_waiting_after_rejected_upgrade(step: GroupStep, mismatch: Mismatch) -> bool:
    is_rejected = (
        step.name == "ConsumerGroupHeartbeat" and _error_codes(step) == (ErrorCode.GROUP_MAX_SIZE_REACHED,) * 2
    )
    return is_rejected and (mismatch.kafka, mismatch.kcli) == ({"error_code": ErrorCode.REBALANCE_IN_PROGRESS}, None)


def _limits_revocation_of_classic_member(step: GroupStep, mismatch: Mismatch) -> bool:
    return any(
        member["member_type"] == CLASSIC_MEMBER_TYPE
        and member_id in step.hidden_before.revoking_ids
        and step.kcli_timers.get((REBALANCE, GROUP, member_id)) == 0
        for member_id, member in _members(step.before).items()
    )


def _joins_empty_consumer_group(step: GroupStep, mismatch: Mismatch) -> bool:
    is_rejoin = step.name == "JoinGroup" and bool(step.request.member_id) and _state(step.before) == "Empty"
    return is_rejoin and _error_codes(step)[0] == ErrorCode.UNKNOWN_MEMBER_ID


def _assigns_for_classic_members(step: GroupStep, mismatch: Mismatch) -> bool:
    if {member["member_type"] for member in _members(step.kcli).values()} != {CLASSIC_MEMBER_TYPE}:
        return False
    has_assigned = step.kcli["consumer"]["assignment_epoch"] > step.kafka["consumer"].get("assignment_epoch", 1 << 31)
    must_rejoin = (mismatch.kafka, mismatch.kcli) == (ErrorCode.NONE, ErrorCode.REBALANCE_IN_PROGRESS)
    return has_assigned and (_is_about_target(mismatch) or must_rejoin)


def _downgrades_with_current_assignment(step: GroupStep, mismatch: Mismatch) -> bool:
    if not (_members(step.before) and _members(step.kafka, "classic") and _members(step.kcli, "classic")):
        return False
    if step.name == "JoinGroup" and mismatch.field in (
        "generation_id",
        "group_state",
        "protocol_data",
        "member_metadata",
    ):
        return True
    return "member_assignment" in mismatch.path and (step.name == "JoinGroup" or _state(step.before) != "Stable")


def _keeps_own_session_timeout(step: GroupStep, mismatch: Mismatch) -> bool:
    return any(
        member["member_type"] == CLASSIC_MEMBER_TYPE
        and step.kcli_timers.get((SESSION, GROUP, member_id)) == 0
        and step.kafka_timers.get(f"session-timeout-{GROUP}-{member_id}") == CONSUMER_SESSION_MS - step.since_load_ms
        for member_id, member in _members(step.before).items()
    )


KNOWN_DIFFERENCES: KnownDifferences = {
    "a waiting request of a classic member that is removed, or whose group is upgraded": _answers_dropped_request,
    "a consumer gets its member id during a classic group's initial delay": _waits_for_pending_member,
    "the last member of a classic group leaves while a member id is unused": _stays_rebalancing_for_pending_member,
    "an empty group without offsets has an unused member id, or an open transaction": _keeps_group_that_is_in_use,
    "a full classic group rejects the last member that its rebalance waits for": _rebalances_without_rejected_member,
    "the leader of a classic group sends the assignment": _restarts_all_sessions_at_assignment,
    "a static member restarts between its JoinGroup and its SyncGroup": _expects_sync_from_new_id,
    "a static member of the new protocol repeats its join with the same member id": _accepts_repeated_static_join,
    "a heartbeat of an unknown member in a full consumer group": _reports_unknown_member_first,
    "a subscription by regular expression": _resolves_regex_sooner,
    "a coordinator fails over before it has resolved a group's first regular expression": (
        _resolves_regex_at_own_heartbeat
    ),
    "the assignment epoch of a group that Kafka has stored before its first assignment": _has_no_first_assignment_epoch,
    "the group epoch after a member has left": _has_extra_group_epoch,
    "a member must revoke partitions twice in a row": _advances_epoch_between_revocations,
    "a restarted static member commits with an epoch from before its restart": _keeps_assignment_epochs,
    "a member of the new protocol joins during a classic group's first rebalance": _upgrades_during_first_rebalance,
    "a full classic group rejects a member of the new protocol": _keeps_waiting_after_rejected_upgrade,
    "a consumer group's classic member must revoke partitions": _limits_revocation_of_classic_member,
    "a JoinGroup with a member id for an empty consumer group": _joins_empty_consumer_group,
    "a consumer group with only classic members needs a new assignment": _assigns_for_classic_members,
    "a consumer group becomes a classic group": _downgrades_with_current_assignment,
    "the session of a consumer group's classic member after a coordinator failover": _keeps_own_session_timeout,
}
