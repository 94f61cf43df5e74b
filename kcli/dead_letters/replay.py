"""kcli dead-letters replay: send each dead-letter record back to its origin topic, once."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from functools import partial
from typing import NamedTuple

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import confirmation, options, prompts, protection, suggestions
from kcli.dead_letters import plan, render
from kcli.dead_letters.dead_letter_topic import DeadLetterTopic, Selection
from kcli.dead_letters.delivery import Delivery, Outgoing
from kcli.dead_letters.key_history import KeyChange
from kcli.dead_letters.newer_values import NewerValues
from kcli.dead_letters.origins import Origins
from kcli.dead_letters.plan import DeadLetter
from kcli.dead_letters.render import Reason, ReplayResult
from kcli.errors import Failure
from kcli.printing import print_message
from kcli.records.plan.dead_letter_headers import attempts
from kcli.records.plan.dead_letter_originals import is_younger, record_to_replay
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli.report import Report
from kcli_protocol.records.batch import NONE, Record

# The bytes of records that are prepared together, and that are written between two saves of the journal.
PORTION_BYTES = 4 << 20


class ReplayRules(NamedTuple):
    """The options that control a replay.

    again      whether to send records that were replayed before
    overwrite  whether to send records whose keys have since changed in a compacted origin, or whose headers may
               be inherited
    """

    max_records: int | None
    max_attempts: int
    again: bool
    overwrite: bool


class Replay:
    """One run of `kcli dead-letters replay`. Its connections are closed with `stack`. Methods raise Failure."""

    def __init__(
        self, connection: Connection, selection: Selection, rules: ReplayRules, stack: ExitStack, *, yes: bool
    ) -> None:
        self._selection = selection
        self._rules = rules
        self._stack = stack
        self._yes = yes
        self._bar = bar = stack.enter_context(ReadProgressBar())
        admin = stack.enter_context(options.open_admin(connection))
        source = stack.enter_context(RangeSource(connection, committed=True, notice=print_message))
        cluster = stack.enter_context(
            RangeSource(connection, committed=False, notice=print_message, identity=source.identity)
        )
        self._dead_letters = DeadLetterTopic(source, selection, bar, yes=yes)
        self._journal = self._dead_letters.journal(admin)
        self._origins = Origins(cluster, admin)
        self._newer_values = NewerValues(cluster, self._origins, bar, self._records_for_compacted_origins)
        self._delivery = stack.enter_context(
            closing(Delivery(connection, source.identity, self._journal, print_message))
        )

    def dry_run(self) -> Report:
        self._load_journal()
        return self._report(self._preview())

    def run(self) -> Report:
        protection.reject_read_only(protection.current_mark())
        # The lock is taken after the prompt, at which nobody may ever answer.
        previewed_state = self._confirm() if prompts.can_ask() and not self._yes else None
        self._stack.enter_context(self._journal.file.locked())
        if self._load_journal():
            self._journal.save()
        # With --max, other records would take the places of those that have been replayed meanwhile.
        if self._rules.max_records and previewed_state not in (None, self._journal.replayed_bounds):
            raise confirmation.changed_meanwhile("Another run has replayed records of this topic")
        guard.approve_change()
        result = ReplayResult(self._selection.topic, dry_run=False)
        advice = render.STARTS_OVER if self._rules.again else render.CONTINUE
        try:
            with stop_on_signals():
                for records in plan.portions(
                    self._outgoing(result), lambda outgoing: plan.size_of(outgoing.record), PORTION_BYTES
                ):
                    self._delivery.send(records, result)
                    self._newer_values.refresh()
        except Stopped as stopped:
            return render.replay_report(result, exit_code=stopped.exit_code)._replace(advice=advice)
        except Failure as failure:
            return render.replay_report(result, error=suggestions.failure_text(failure))._replace(advice=advice)
        return self._report(result, advice)

    def _confirm(self) -> Mapping[int, Sequence[int]]:
        """Prompt if there are records to replay. Return the state of the journal that the preview is based on."""
        self._load_journal()
        previewed_state = self._journal.replayed_bounds
        if (preview := self._preview()).sent:
            self._bar.clear()
            lines = [*render.replay_lines(preview), *render.failure_lines(preview)]
            question = "Every consumer of these topics will receive the records again. Replay them?"
            confirmation.confirm(confirmation.Prompt(lines, question, yes=False))
            self._newer_values.refresh()
        return previewed_state

    def _report(self, result: ReplayResult, how_to_continue: str | None = None) -> Report:
        """Report a replay that has ended by itself. It has failed if an undecided record has ended it before --max."""
        if result.unmatched and self._selection.search:
            for note in self._selection.search.binary_notes():
                print_message(note)
        undecided = self._dead_letters.undecided
        if undecided is None or result.has_more:
            return render.replay_report(result)
        if result.sent.total() == self._rules.max_records:
            return render.replay_report(result)._replace(advice=undecided.message)
        return render.replay_report(result, error=suggestions.failure_text(undecided))._replace(advice=how_to_continue)

    def _preview(self) -> ReplayResult:
        result = ReplayResult(self._selection.topic, dry_run=True)
        result.sent.update(outgoing.target.topic for outgoing in self._outgoing(result))
        return result

    def _load_journal(self) -> bool:
        """Load the log of replayed records.

        If the last replay was interrupted, check which of its records were produced.

        Returns whether the last replay was interrupted while producing.
        """
        self._journal.load()
        pending = self._journal.pending
        if not pending:
            return False
        starts = {
            partition: write.start
            for partition, write in pending.items()
            if partition.partition < self._origins.partitions(partition.topic)
        }
        try:
            arrived = self._delivery.read_back(starts)
        except Failure as failure:
            if not self._rules.again:
                failure.advice = (
                    "An interrupted replay may have produced to this topic. --again replays all selected records."
                )
                raise
            arrived = {}
        self._journal.end_write(
            position for partition in arrived for position in pending[partition].positions[: arrived[partition].count]
        )
        return True

    def _outgoing(self, result: ReplayResult) -> Iterator[Outgoing]:
        """Yield the dead-letter records to replay, and count the skipped records in `result`."""
        count = 0
        for dead_letter, original in self._with_originals(result):
            record = self._record_of(dead_letter, original)
            outgoing = record if isinstance(record, Reason) else self._prepare(dead_letter, record)
            if isinstance(outgoing, Reason):
                result.leave(dead_letter.position, outgoing)
            elif count == self._rules.max_records:
                result.has_more = True
                break
            else:
                count += 1
                yield outgoing
        result.unmatched = self._dead_letters.unmatched
        for part, problem in self._dead_letters.unreadable.items():
            for offset in range(part.start, part.end):
                result.leave((part.partition, offset), render.unreadable(problem))

    def _with_originals(self, result: ReplayResult) -> Iterator[tuple[DeadLetter, Record | None]]:
        dead_letters = self._not_replayed(result)
        for chunk in plan.portions(dead_letters, lambda dead_letter: plan.size_of(dead_letter.record), PORTION_BYTES):
            yield from self._origins.with_originals(chunk)

    def _not_replayed(self, result: ReplayResult) -> Iterator[DeadLetter]:
        for dead_letter in self._dead_letters:
            if not self._rules.again and self._journal.is_replayed(*dead_letter.position):
                result.replayed_before += 1
            else:
                yield dead_letter

    def _records_for_compacted_origins(self) -> Iterator[tuple[DeadLetter, Record]]:
        for dead_letter, original in self._with_originals(ReplayResult(self._selection.topic, dry_run=True)):
            record = self._record_of(dead_letter, original)
            origin = str(dead_letter.cause.origin)
            if isinstance(record, Record) and self._origins.configs(origin).is_compacted is not False:
                yield dead_letter, record

    def _record_of(self, dead_letter: DeadLetter, original: Record | None) -> Record | Reason:
        """Return the failed record to replay, or the reason why it cannot be sent to its origin topic."""
        origin = dead_letter.cause.origin
        record = record_to_replay(dead_letter.record, original if plan.needs_original(dead_letter) else None)
        if origin is None:
            return render.NO_ORIGIN
        if origin == self._selection.topic:
            return render.OWN_ORIGIN
        if not self._origins.partitions(origin):
            return render.bad_origin(self._origins.problems[origin])
        if plan.has_inherited_origin(dead_letter, original) and not self._rules.overwrite:
            return render.inherited_origin(origin, str(dead_letter.cause.later_origin))
        if record is None and original is not None and is_younger(original.timestamp, dead_letter.record):
            return render.younger_original(origin)
        if record is None:
            return render.no_original(origin, is_readable=origin not in self._origins.unreadable)
        if attempts(record.headers) >= self._rules.max_attempts:
            return render.too_many_attempts(self._rules.max_attempts)
        return record

    def _prepare(self, dead_letter: DeadLetter, record: Record) -> Outgoing | Reason:
        """Return the record ready to send, or the reason why its origin would reject it or must not receive it."""
        origin = str(dead_letter.cause.origin)
        is_compacted, max_bytes = self._origins.configs(origin)
        if is_compacted and record.key is None:
            return render.no_key(origin)
        if is_compacted is not False and record.key is not None and not self._rules.overwrite:
            change = self._newer_values.change(dead_letter, record)
            if change != KeyChange.NONE:
                return render.changed_key(origin, change) if is_compacted else render.maybe_compacted(origin)
        record = record._replace(headers=self._selection.headers.replay_headers(record.headers))
        hash_name = partial(self._origins.hash_name, origin)
        partition = plan.replay_partition(dead_letter, record.key, self._origins.partitions(origin), hash_name)
        target = TopicPartition(origin, partition)
        if max_bytes is None:
            return Outgoing(dead_letter.position, target, record, NONE)
        codec = plan.fitting_codec(record, max_bytes)
        return (
            render.too_large(origin, max_bytes)
            if codec is None
            else Outgoing(dead_letter.position, target, record, codec)
        )
