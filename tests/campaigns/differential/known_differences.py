"""The differences that docs/reference/broker-compatibility.md lists, and that a comparison therefore ignores."""

import re
from collections.abc import Sequence

NO_DIRECTORY = "no directory"

_BATCH = re.compile(r"(?P<first>\d+)\.\.(?P<last>\d+) epoch=")
_RECORD = re.compile(r" (?P<offset>\d+):[^ @]+@\S+")
_FILES_OF_A_NEW_LOG = re.compile(r"^0\.log leader-epoch-checkpoint partition\.metadata\nepochs: .*\Z", re.MULTILINE)


def agree(program: Sequence[str], kafka_results: Sequence[str], kcli_result: str) -> bool:
    """Return whether the results of a program's last step are equal apart from known differences.

    kafka_results  the results of all steps of the program
    """
    step = program[-1]
    kafka_result = comparable(step, kafka_results[-1])
    kcli_result = comparable(step, kcli_result)
    verbs = {earlier_step.split()[0] for earlier_step in program}
    # Apache Kafka searches a segment below the log start for a timestamp, until its next retention check deletes it.
    # Its search also ends at a segment that compaction has emptied.
    if re.match(r"list_offsets time=-?\d", step) and ("delete_records" in verbs or _has_emptied_segment(kafka_results)):
        return kafka_result == kcli_result or " offset=-1 " in kafka_result
    # If the log starts inside the first batch of an open transaction, Apache Kafka's last stable offset is before that.
    if step.startswith("read ") and "delete_records" in verbs:
        kafka_result = re.sub(r"(read_committed:) stuck$", lambda _: kcli_result.splitlines()[-1], kafka_result)
    # If many partitions are created at once, kcli creates a log's directory only with its first record.
    if kcli_result.endswith(NO_DIRECTORY):
        kafka_result = _FILES_OF_A_NEW_LOG.sub(NO_DIRECTORY, kafka_result)
    if _is_beyond_stable_offset(step, kafka_results[-1]) or _ends_with_its_segment(kafka_result):
        return kcli_result in (kafka_result, kafka_result.replace("waits=False", "waits=True"))
    return kafka_result == kcli_result


def _is_beyond_stable_offset(step: str, result: str) -> bool:
    """Return whether a read_committed fetch begins after the LSO. Kafka then responds at once, without records."""
    fetch = re.match(r"fetch offset=(\d+) isolation=1", step)
    stable_offset = re.match(r"NONE .* last_stable_offset=(\d+)", result)
    return bool(fetch and stable_offset) and int(fetch[1]) > int(stable_offset[1])


def _ends_with_its_segment(result: str) -> bool:
    """Return whether a fetch has all readable records, and a new segment follows. Kafka then responds at once."""
    next_segment = re.search(r" next_segment=(\d+)", result)
    last_offsets = re.findall(r"^\d+\.\.(\d+)", result, flags=re.MULTILINE)
    return bool(next_segment and last_offsets) and int(last_offsets[-1]) + 1 == int(next_segment[1])


def ends_comparison(step: str, kafka_result: str) -> bool:
    """Return whether Apache Kafka has lost the log's producer state, as on a restart with all records deleted."""
    log_start = _log_start(kafka_result)
    has_records = any(int(batch["last"]) >= log_start for batch in _BATCH.finditer(kafka_result))
    return step == "restart" and log_start > 0 and not has_records


def comparable(step: str, result: str) -> str:
    """Return a result without the details that are known to differ."""
    log_start = _log_start(result)
    lines = [_without_base_timestamp_if_compacted(line) for line in result.splitlines()]
    lines = [_without_deleted_part(line, log_start) for line in lines]
    result = _without_indexes_of_empty_segments(_without_first_snapshot("\n".join(lines)))
    if step.startswith("fetch "):
        return _with_stable_offset_in_log(_without_later_aborted_transactions(result))
    if step.startswith("list_offsets time=latest"):
        return _with_stable_offset_in_log(result)
    if step.startswith("produce ") and not result.startswith("NONE"):
        return re.sub(r" log_start_offset=\S+", "", result).replace("UNKNOWN_SERVER_ERROR", "INVALID_RECORD")
    return result


def _log_start(result: str) -> int:
    match = re.search(r"(?:log_start_offset=|epochs: \[\(\d+, )(\d+)", result)
    return int(match[1]) if match else 0


def _has_emptied_segment(results: Sequence[str]) -> bool:
    """Return whether the latest list of files has a segment without batches before the active segment."""
    files = next((result for result in reversed(results) if ".log " in result), "")
    segments = re.findall(r"\d+\.log", files.partition("\n")[0])
    return any(f"\n{segment}: " not in files for segment in segments[:-1])


def _without_base_timestamp_if_compacted(line: str) -> str:
    """Drop a compacted batch's base timestamp and size.

    Apache Kafka re-encodes the remaining records, but kcli copies them.
    """
    batch = _BATCH.search(line)
    if batch and 0 < len(_RECORD.findall(line)) <= int(batch["last"]) - int(batch["first"]):
        return re.sub(r"(?<==)(?!horizon)[-\w]+/| \d+B\b", "", line)
    return line


def _without_deleted_part(line: str, log_start: int) -> str:
    """Drop the header and deleted records of a batch that contains the log start offset.

    Only kcli compacts those records.
    """
    batch = _BATCH.search(line)
    if not batch or not int(batch["first"]) < log_start <= int(batch["last"]):
        return line
    records = [record[0] for record in _RECORD.finditer(line) if int(record["offset"]) >= log_start]
    return line[: batch.end("last")] + "".join(records)


def _without_first_snapshot(result: str) -> str:
    """Drop the first segment's producer snapshot, which Kafka deletes at startup but kcli keeps for truncations."""
    return re.sub(r"^((?:\d+\.index )?(\d+)\.log) \2\.snapshot", r"\1", result, flags=re.MULTILINE)


def _without_indexes_of_empty_segments(result: str) -> str:
    """Drop the index files of empty segments: Apache Kafka creates a rolled segment's indexes only on first use."""
    return re.sub(r"\b(\d+)\.(?:time)?index ", lambda name: name[0] * (f"\n{name[1]}.log: " in result), result)


def _without_later_aborted_transactions(result: str) -> str:
    """Drop aborted transactions that begin after the response's batches; Apache Kafka may list those too."""
    last_offset = max((int(batch["last"]) for batch in _BATCH.finditer(result)), default=-1)

    def filter_list(match: re.Match[str]) -> str:
        entries = re.findall(r"(\w+)@(\d+)", match[0])
        return f"aborted={[f'{name}@{offset}' for name, offset in entries if int(offset) <= last_offset]}"

    return re.sub(r"aborted=\[.*\]", filter_list, result)


def _with_stable_offset_in_log(result: str) -> str:
    return re.sub(
        r"(?<=offset=)(\d+)(?= log_start_offset=(\d+))",
        lambda offsets: str(max(map(int, offsets.groups()))),
        result,
    )
