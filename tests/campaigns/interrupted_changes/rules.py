"""Invariants that must hold after every run, checked against the cluster's actual state."""

import re

from tests.campaigns.interrupted_changes.runs import (
    BEFORE_START,
    ERROR,
    NEW_RECORD,
    OTHER_CLUSTER,
    PROMPT,
    REPLACED_BEFORE_RETRY,
    REPLACED_TOPIC,
    TIMEOUT,
    changed_keys,
)
from tests.campaigns.interrupted_changes.site import CRASHED

# A command that overwrites a change which it has seen must say so.
REPORTED = "Somebody else"
# A command may omit what it could not read from its plan or the journal, but must say so. A drain also works for a user
# who may not cordon the broker.
LEFT_OUT = re.compile("Stays: |cannot be undone|is not cordoned")
# A planner avoids a broker whose log directories it could not read, so it makes another plan.
OTHER_PLAN = "does not report its disk space"
OUTDATED_PROMPT = "while the prompt was open"
SKIPS_RECORDS = "skips records that other producers may have written"
IDENTIFYING = ("Metadata", "DescribeCluster", "GET /v1/metadata/id")


class Judge:
    """Checks a run against the runs `clean`, `colleague_first` and `record_outside`.

    `clean` is the undisturbed run. `colleague_first` has the runs that start after each kind of concurrent change.
    `record_outside` has the runs in which a record is appended before the command, and after it.
    """

    def __init__(self, stage, clean, colleague_first, record_outside=()):
        self._stage = stage
        self._start = stage.start
        self._clean = clean
        self._colleague_first = colleague_first
        self._record_outside = record_outside
        self._planned = changed_keys(self._start, clean.facts)
        # The plan includes what the command sets on its way, such as a throttle.
        self._touched = self._planned.union(*(changed_keys(self._start, facts) for facts in clean.trace))

    def violations(self, case, observed):
        results = [observed.result, *(step[0] for step in observed[-3:] if step)]
        if any(result.code == CRASHED or "Traceback" in result.output for result in results):
            yield "a traceback"
        if observed.result.code > 0 and not observed.result.output.strip():
            yield "a failure without a message"
        if case.interference in (ERROR, TIMEOUT) and OTHER_PLAN in observed.result.output:
            return
        if case.interference in (ERROR, TIMEOUT) and LEFT_OUT.search(observed.result.output):
            yield from self._check_scope(observed)
            return
        if case.interference == OTHER_CLUSTER:
            yield from self._check_takeover(case, observed)
        elif case.interference == NEW_RECORD and observed.before is not None:
            yield from self._check_new_record(case, observed)
        elif observed.before is None:
            yield from self._check_result(observed)
        else:
            yield from self._check_colleague(case, observed)
        if observed.before is None and not observed.other:
            yield from self._check_history(observed)
            yield from self._check_recovery(observed)

    def _check_takeover(self, case, observed):
        """Check a run in which another cluster took over the address.

        A command cannot detect this before it has seen a cluster ID.
        """
        if any(point.name in IDENTIFYING for point in observed.points[: case.position]):
            if observed.other:
                yield f"the other cluster was changed: {sorted(observed.other, key=str)}"
            yield from self._check_result(observed)

    def _check_result(self, observed):
        if observed.result.code == 0 and observed.facts != self._clean.facts:
            yield f"exit code 0 without the result: {_differences(self._clean.facts, observed.facts)}"
        yield from self._check_scope(observed)

    def _check_scope(self, observed):
        if outside := changed_keys(self._start, observed.facts) - self._touched:
            yield f"changed outside the plan: {sorted(outside, key=str)}"

    def _check_history(self, observed):
        if not self._clean.history:
            return
        outcomes = [entry.get("outcome", "done") for entry in observed.history]
        has_result = all(observed.facts.get(key) == self._clean.facts.get(key) for key in self._planned)
        recorded = {key for key in self._planned if key[0] not in self._stage.scenario.without_entry}
        if not outcomes and changed_keys(self._start, observed.facts) & recorded:
            yield "the history lacks a change that was made"
        if outcomes == ["done"] and not has_result:
            yield "the history calls a change done that was not made"
        if observed.result.code == 0 and outcomes != [entry.get("outcome", "done") for entry in self._clean.history]:
            yield f"exit code 0, but the history has {outcomes}"

    def _check_recovery(self, observed):
        if observed.repeated and observed.repeated[1] != self._clean.facts:
            result, facts = observed.repeated
            yield f"repeating does not finish it: {_differences(self._clean.facts, facts)}\n{result.output}"
        for name, step in (("undo", observed.undone), ("undo after repeating", observed.undone_again)):
            if step and step[0].code == 0 and self._clean.undone:
                restored = (self._start, self._clean.undone[1])
                if left := [
                    key for key in self._touched if all(step[1].get(key) != facts.get(key) for facts in restored)
                ]:
                    yield f"{name} exits with 0, and leaves {sorted(left, key=str)}\n{step[0].output}"

    def _check_new_record(self, case, observed):
        """The result must be the same as if the record had arrived before the command, or after it.

        A command may also stop without a change, if its prompt has not shown the record. A copy that finds the
        record among its own must leave the groups' offsets as they are, unless the user has agreed to skip it.
        """
        if case.is_typed and OUTDATED_PROMPT in observed.result.output and observed.facts == observed.after:
            return
        if SKIPS_RECORDS in " ".join(observed.result.output.split()):
            has_committed = any(key[0] == "offset" for key in changed_keys(observed.after, observed.facts))
            is_confirmed = "Copy anyway" in observed.result.output
            if (observed.result.code, has_committed) == (1, False) or (is_confirmed and observed.result.code == 0):
                return
        outcomes = [(run.result.code, run.facts) for run in self._record_outside]
        if (observed.result.code, observed.facts) not in outcomes:
            differences = [f"exit code {code} {_differences(facts, observed.facts)}" for code, facts in outcomes]
            yield f"the result is neither that of an earlier record nor that of a later one: {differences}"

    def _check_new_topic(self, observed):
        """A retry must leave a recreated topic and its records. It may repeat other changes there."""
        topic = self._stage.scenario.topic
        if observed.facts.get(("topic", topic)) != observed.after["topic", topic]:
            yield "the retry has deleted the new topic"
        elif any(offsets[0] > 0 for key, offsets in observed.facts.items() if key[:2] == ("records", topic)):
            yield "the retry has deleted records of the new topic"

    def _check_colleague(self, case, observed):
        theirs = changed_keys(observed.before, observed.after)
        if case.interference in (REPLACED_TOPIC, REPLACED_BEFORE_RETRY):
            topic = self._stage.scenario.topic
            theirs |= {key for key in observed.after.keys() | observed.facts.keys() if topic in key}
        first = self._colleague_first[case.interference]
        ours = changed_keys(observed.after, observed.facts)
        allowed = self._touched | changed_keys(first.after, first.facts) | theirs
        if outside := ours - allowed:
            yield f"changed outside the plan: {sorted(outside, key=str)}"
        if case.interference == REPLACED_BEFORE_RETRY:
            yield from self._check_new_topic(observed)
            return
        seen_before, seen_after = self._visibility(case, observed)
        if seen_before and not seen_after:
            return  # Kafka has no compare-and-set
        is_reported = REPORTED in observed.result.output or self._has_started_over(case, observed, first)
        if seen_before and ours & theirs and not is_reported:
            yield f"overwritten in silence: {_differences(observed.after, observed.facts, theirs)}"
        states = (observed.before, observed.facts)
        has_result = all(any(facts.get(key) == self._clean.facts.get(key) for facts in states) for key in self._planned)
        # Offsets that were chosen for a new topic are not those of the undisturbed run.
        is_for_new_topic = (
            not seen_before and case.interference == REPLACED_TOPIC and REPORTED in observed.result.output
        )
        if observed.result.code == 0 and not (has_result or observed.facts == first.facts or is_for_new_topic):
            yield f"exit code 0 without the result: {_differences(first.facts, observed.facts)}"
        is_left_alone = observed.undone and case.interference == REPLACED_TOPIC and not ours & theirs
        if is_left_alone and (touched := changed_keys(observed.facts, observed.undone[1]) & theirs):
            yield f"undo has changed the colleague's topic: {sorted(touched, key=str)}"

    def _has_started_over(self, case, observed, colleague_first):
        """Return whether the command has shown the colleague's change, as if that had been there at its start.

        A reassignment reads again if another broker knows newer replicas, and cannot tell such a change from lagging
        metadata. The first read of a registry's list ends only with its second page.
        """
        is_shown = observed.result.output == colleague_first.result.output != self._clean.result.output
        pages = [point for point in observed.points[: case.position] if point.name.startswith("GET /subjects/")]
        is_first_read = "reassign" in self._stage.scenario.line or len(pages) == 1
        return is_shown and observed.facts == colleague_first.facts and is_first_read

    def _visibility(self, case, observed):
        """Return whether the command had read the resource before the change, and could see the change in time.

        These are two separate results, both about the concurrent change.

        It could if it was at a prompt, if it reads the resource again before it sends a change, or if it sends none.
        """
        if case.position == BEFORE_START:
            return True, True  # the user's earlier change has seen the previous topic
        seen_by = self._stage.colleague(case.interference).seen_by
        earlier, later = observed.points[: case.position], observed.points[case.position :]
        seen_before = any(point.name.startswith(seen_by) for point in earlier)
        for point in later:
            if point.name == PROMPT or point.name.startswith(seen_by):
                return seen_before, True
            if point.is_change:
                return True, False
        return seen_before, True


def _differences(expected, actual, keys=None):
    different = changed_keys(expected, actual) if keys is None else changed_keys(expected, actual) & keys
    return "; ".join(f"{key} is {actual.get(key)}, not {expected.get(key)}" for key in sorted(different, key=str))
