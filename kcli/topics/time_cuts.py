"""Decides where a deletion by time cuts each log. It cannot be undone, so any doubt fails it."""

from collections.abc import Mapping

from kcli.client.admin.time_lookup import MAX_BYTES, Logs, check_no_record, find_first_records, find_untimed
from kcli.client.model import TopicPartition
from kcli.client.model.results import successes
from kcli.errors import BrokerError, Failure
from kcli.text.units import format_size
from kcli_protocol.errors import ErrorCode

NOTHING_DELETED = "Nothing was deleted."
OFFSET_ADVICE = f"{NOTHING_DELETED} Use --before-offset N, or for all records: --before latest"
# No record is before the cut, or the user may delete records but not read them.
UNREAD_ERRORS = (ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.TOPIC_AUTHORIZATION_FAILED)


def deletion_offsets(logs: Logs, ends: Mapping[TopicPartition, int], time_ms: int) -> dict[TopicPartition, int]:
    """Return each partition's first offset at or after the time, or else its end. Raises Failure.

    ends  the end offsets, read before this call: a record that arrives later must not count as old
    """
    records = find_first_records(logs, dict.fromkeys(ends, time_ms), ends=ends)
    # One partition that fails makes the long search needless.
    if all(not isinstance(record, BrokerError) and record.untimed_offset is None for record in records.values()):
        unproven = {partition: time_ms for partition, record in successes(records).items() if not record.is_proven}
        records |= check_no_record(logs, unproven, ends=ends, proof_bytes=MAX_BYTES)
    for partition, record in records.items():
        if isinstance(record, BrokerError):
            raise unknown_offset(partition, record)
        if record.untimed_offset is not None:
            raise _unknown_age(partition, record.untimed_offset)
    cuts = {}
    for partition, record in successes(records).items():
        if not record.is_proven:
            raise Failure(
                f"The broker cannot confirm that all records of {partition} are older, "
                f"and kcli reads at most {format_size(MAX_BYTES)} to check that.",
                OFFSET_ADVICE,
            )
        cuts[partition] = ends[partition] if record.offset < 0 else record.offset
    _check_last_deleted(logs, cuts)
    return {partition: cuts[partition] for partition in ends}


def unknown_offset(partition: TopicPartition, error: BrokerError) -> Failure:
    """The failure of a deletion by time that could not look up a partition."""
    return Failure(
        f"The offset of {partition} is unknown: {error.message}", OFFSET_ADVICE if error.advice else NOTHING_DELETED
    )


def _check_last_deleted(logs: Logs, cuts: Mapping[TopicPartition, int]) -> None:
    """Brokers pass over records without a timestamp, which may have arrived just now."""
    last_offsets = {partition: cut - 1 for partition, cut in cuts.items() if cut > 0}
    for partition, is_untimed in find_untimed(logs, last_offsets).items():
        if isinstance(is_untimed, BrokerError):
            if is_untimed.code not in UNREAD_ERRORS:
                raise unknown_offset(partition, is_untimed)
        elif is_untimed:
            raise _unknown_age(partition, last_offsets[partition])


def _unknown_age(partition: TopicPartition, offset: int) -> Failure:
    message = f"{partition} has records without a timestamp near offset {offset}, so their age is unknown."
    return Failure(message, OFFSET_ADVICE)
