"""The rules that every run must satisfy, compared with the truth: the same command line, run by a super user."""

import re
from itertools import takewhile

from kcli.command_line.kafka_scripts import TOOLS
from tests.campaigns.degraded_cluster import permissions
from tests.campaigns.degraded_cluster.runs import JSON, SCRIPT, TYPED
from tests.campaigns.interrupted_changes.runs import PROMPT
from tests.campaigns.interrupted_changes.site import CRASHED

# An output line that says that something could not be seen or done.
NOTICE = re.compile(
    r"(?i)authoriz|permission|visible|not allowed|denied|may not|unknown|cannot|could not|not checked|--explain"
)
# A line about the run itself, or advice.
NOT_ABOUT_CLUSTER = re.compile(r"^(Processed a total|Searched \d|Error while executing)|\bkcli [a-z]|SHOW TABLES")
BOUND = re.compile(r"at least|at most|up to|[<>]=")
# The same in JSON. The opposite value claims that a figure is exact, which must be true.
BOUND_FIELD = re.compile(r"IsAll is False$|IsEstimate is True$")
# What Kafka's tools print for resources that brokers hide. In a script, kcli keeps their output.
KAFKAS_DENIALS = re.compile("doesn't exist|has no offset information|No topics found")
UNKNOWN_CELLS = {"-", "?"}
LOSS = re.compile(r"(?i)delet|compaction will|lose records")
NO_LOSS = re.compile(r"(?i)\b(deletes? 0 records|no records|0 now)\b")
TOPIC_READS = {"Metadata", "DescribeTopicPartitions"}
DELETIONS = {"DeleteTopics", "DeleteRecords"}
# What differs between two runs: times, figures that are derived from them, and the address of the first broker.
VOLATILE = re.compile(
    r"\d{4}-\d\d-\d\d[T ][\d:.]+Z?|\b\d{8}-\d{6}\b|\b\d{13}\b|\b\d+(\.\d+)? ?(ms|[smhd])\b( \d+[smh]\b)?( ago\b)?"
    r"|\d+ B/s|127\.0\.0\.1:\d+"
)
VOLATILE_FIELDS = re.compile(r"(?i)seconds|time|ms$|^id$|^at$|epoch|watermark|since")


def violations_of_any(line, account, run):
    if run.code == CRASHED or "Traceback" in run.output:
        yield "a traceback"
    if run.code != 0 and not run.output.strip() and run.document is None:
        yield "a failure without a message"
    if line.never and (statement := re.search(line.never, f"{run.output}\n{run.document}")):
        yield f"a false statement: {statement[0]}"


def violations_of_view(line, form, account, run, truth):
    yield from violations_of_any(line, account, run)
    if run.changes:
        yield f"a view has changed the cluster: {sorted(run.changes, key=str)}"
    lacked = account.lacks()
    is_kafkas_form = form == SCRIPT and line.text.split()[0] in TOOLS
    if lacked.isdisjoint(permissions.parse(line.needs)):
        if form != JSON and not re.search(line.shows, run.output):
            yield f"it has the permissions that it needs, but does not show '{line.shows}'"
        if is_kafkas_form and run.code != truth.code:
            yield f"Kafka's tool completes this line, but the exit code is {run.code}"
    elif is_kafkas_form and KAFKAS_DENIALS.search(run.output):
        return
    hides = not lacked.isdisjoint(permissions.HIDING & truth.used)
    if form == JSON:
        false, missing = _compare_documents(run.document, truth.document, hides=hides)
    else:
        false, missing = compare_texts(run.output, truth.output, hides=hides)
    if run.code == 0 or run.document is not None or form != JSON:
        yield from (f"not true: {statement}" for statement in _unexpected(line, false))
    notices = set(_notices(f"{run.output}\n{run.document}")) - set(_notices(f"{truth.output}\n{truth.document}"))
    if missing and not notices and not hides:
        yield from (f"missing without a word: {statement}" for statement in _unexpected(line, missing)[:1])


def _unexpected(line, differences):
    return [difference for difference in differences if not (line.varies and re.search(line.varies, difference))]


def violations_of_change(line, form, account, run, truth):
    yield from violations_of_any(line, account, run)
    if line.caveat and account.lacks() and re.search(line.caveat, run.output):
        return
    is_made = has_same_result(run, truth)
    if run.code == 0 and not is_made:
        yield f"exit code 0 without the result: {run.changes} instead of {truth.changes}"
    if run.code != 0 and is_made:
        yield f"exit code {run.code}, although the change was made"
    if not is_made and account.lacks().isdisjoint(permissions.parse(line.needs)):
        yield "it has the permissions that it needs, but the change was not made"
    if form == TYPED and (loses_records(run) or (line.is_lossy and is_made)):
        yield from _violations_of_loss(line, run)


def violations_of_truth(line, run, *, is_view):
    """Check the super user's run, which needs no other run for comparison."""
    if is_view and run.changes:
        yield f"a view has changed the cluster: {sorted(run.changes, key=str)}"
    if not is_view and (run.code != 0 or not run.changes):
        yield "the change fails"
    if loses_records(run) or line.is_lossy:
        yield from _violations_of_loss(line, run)


def _violations_of_loss(line, run):
    if not LOSS.search(run.output) or NO_LOSS.search(run.output):
        yield "records are lost, but the preview showed no loss"
    if "--yes" in line.text:
        return
    if PROMPT not in run.steps:
        yield "records are lost without a confirmation prompt"
    elif loses_records(run):
        before_deletion = takewhile(lambda step: step not in DELETIONS, run.steps[run.steps.index(PROMPT) :])
        if TOPIC_READS.isdisjoint(before_deletion):
            yield "the topic is not read again after the prompt, during which it may have been replaced"


def has_same_result(run, truth):
    """Return whether `run` made the same changes as the super user's run.

    Exact replica and leader placement is ignored: it is up to the controller and the planner, which may know less.
    """

    def results(changes):
        return {key: change for key, change in changes.items() if key[0] not in ("replicas", "leader")}

    def is_placed(changes):
        return any(key[0] in ("replicas", "leader") for key in changes)

    return results(run.changes) == results(truth.changes) and is_placed(run.changes) == is_placed(truth.changes)


def loses_records(run):
    for key, (previous, current) in run.changes.items():
        if key[0] == "records" and previous is not None:
            start, end = previous
            if start < end and (current is None or current[0] > start):
                return True
    return False


def _rows(text):
    """Split each line of output into words, masking the values that differ between runs."""
    text = VOLATILE.sub("TIME", text)
    return [words for line in text.splitlines() if (words := re.findall(r"[^\s,;]+", line))]


def _notices(text):
    return (" ".join(words) for words in _rows(text) if NOTICE.search(" ".join(words)) or BOUND.search(" ".join(words)))


def compare_texts(text, truth, *, hides):
    """Return the output lines that the super user's output does not support, and its lines that are missing."""
    rows = _rows(text)
    true_rows = _rows(truth)
    false = [" ".join(words) for words in rows if not _is_supported(words, true_rows, hides=hides)]
    return false, [" ".join(words) for words in true_rows if words not in rows]


def _is_supported(words, true_rows, *, hides):
    """Return whether an output line is a notice, advice, a bound, or a shortened line of the super user's output.

    If brokers hide resources, numbers are ignored, since counts and sums cover only the visible resources.
    """
    if any(pattern.search(" ".join(words)) for pattern in (NOTICE, NOT_ABOUT_CLUSTER, BOUND)):
        return True
    known = [word for word in words if word not in UNKNOWN_CELLS and not (hides and word[0].isdigit())]
    return any(_is_subsequence(known, true_words) for true_words in true_rows)


def _is_subsequence(words, others):
    remaining = iter(others)
    return all(word in remaining for word in words)


def _compare_documents(value, truth, *, hides, path=""):
    """Return the JSON paths whose values contradict the super user's document, and the missing or null paths."""
    if value == truth or VOLATILE_FIELDS.search(path.rpartition(".")[2]):
        return [], []
    if value is None:
        return [], [path or "the document"]
    if isinstance(value, dict) and isinstance(truth, dict):
        parts = [
            _compare_documents(value.get(name), truth.get(name), hides=hides, path=f"{path}.{name}")
            for name in value | truth
        ]
    elif isinstance(value, list) and isinstance(truth, list):
        parts = [_compare_element(element, truth, hides=hides, path=path) for element in value]
        parts.append(([], [f"elements of {path}"] if len(value) < len(truth) else []))
    else:
        is_sum = hides and isinstance(value, int | float) and not isinstance(value, bool)
        is_same = _rows(str(value)) == _rows(str(truth))
        is_notice = NOTICE.search(str(value)) or BOUND_FIELD.search(f"{path} is {value}")
        return [] if is_same or is_sum or is_notice else [f"{path} is {value}, not {truth}"], []
    return [path for false, _ in parts for path in false], [path for _, missing in parts for path in missing]


def _compare_element(element, true_elements, *, hides, path):
    """Compare a list element with the most similar element of the super user's list; a group only with itself."""
    if path == ".groups" and isinstance(element, dict):
        true_elements = [truth for truth in true_elements if truth.get("group") == element.get("group")]
    comparisons = [_compare_documents(element, truth, hides=hides, path=path) for truth in true_elements]
    closest = min(comparisons, key=lambda result: tuple(map(len, result)), default=([f"{path} has {element}"], []))
    return ([], []) if closest[0] and NOTICE.search(str(element)) else closest
