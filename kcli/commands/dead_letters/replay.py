"""kcli dead-letters replay: send letters back to their origins, each once."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack
from itertools import islice
from typing import NamedTuple

from kcli.command_line import options, suggestions
from kcli.commands.dead_letters import headers, plan, render
from kcli.commands.dead_letters.journal import PendingWrite, ReplayJournal
from kcli.commands.dead_letters.letters import LetterTopic, Selection
from kcli.commands.dead_letters.origins import Origins
from kcli.commands.dead_letters.plan import Letter, Position
from kcli.commands.dead_letters.render import ReplayResult
from kcli.common import confirmation
from kcli.common.ranges.offset_range import Key
from kcli.common.ranges.progress import ReadProgressBar
from kcli.common.ranges.source import RangeSource
from kcli.common.resumable.target_writer import TargetWriter, producer_settings
from kcli.connection import Connection
from kcli.errors import Failure
from kcli.pipeline.encoding import BatchList, max_encoded_size
from kcli.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.report import Report
from kcli_protocol.records.batch import Record

LOOKED_UP_TOGETHER = 500  # letters whose originals are in memory at once
WRITE_BYTES = 4 << 20  # between two saves of the journal


class ReplayRules(NamedTuple):
    """again: whether to send letters that were replayed before"""

    max_records: int | None
    max_attempts: int
    again: bool


class Outgoing(NamedTuple):
    letter: Position
    target: Key
    record: Record


class Replay:
    """Everything that it opens is closed with `stack`. Methods raise Failure."""

    def __init__(
        self, connection: Connection, selection: Selection, rules: ReplayRules, stack: ExitStack, *, yes: bool
    ) -> None:
        self._selection, self._rules, self._stack, self._yes = selection, rules, stack, yes
        settings, self._bar = producer_settings(connection.settings), stack.enter_context(ReadProgressBar())
        source = stack.enter_context(RangeSource(connection, committed=True, notice=self._bar.notice))
        cluster = stack.enter_context(RangeSource(connection, committed=False, notice=self._bar.notice))
        self._letters = LetterTopic(source, selection, self._bar, yes=yes)
        self._journal: ReplayJournal = self._letters.journal(connection)
        self._origins, self._writer = Origins(cluster), TargetWriter(cluster, settings)

    def dry_run(self) -> Report:
        self._load_journal()
        return render.replay_report(self._preview())

    def run(self) -> Report:
        self._stack.enter_context(self._journal.file.locked())
        if self._load_journal():
            self._journal.save()
        if confirmation.is_interactive() and not self._yes and (preview := self._preview()).sent:
            self._bar.clear()
            question = "Every consumer of these topics will get the records again. Replay them?"
            confirmation.confirm_plan(render.replay_lines(preview), question, yes=False)
        result = ReplayResult(self._selection.topic, dry_run=False)
        advice = render.STARTS_OVER if self._rules.again else render.CONTINUE
        try:
            with stop_on_signals():
                for records in _portions(self._outgoing(result)):
                    self._write(records, result)
        except Stopped as stopped:
            return render.replay_report(result, exit_code=stopped.exit_code)._replace(advice=advice)
        except Failure as failure:
            return render.replay_report(result, error=suggestions.failure_text(failure))._replace(advice=advice)
        return render.replay_report(result)

    def _preview(self) -> ReplayResult:
        result = ReplayResult(self._selection.topic, dry_run=True)
        result.sent.update(outgoing.target[0] for outgoing in self._outgoing(result))
        return result

    def _load_journal(self) -> bool:
        """Find out which letters of an interrupted write have arrived; returns whether there was one."""
        self._journal.load()
        pending = self._journal.pending
        if not pending:
            return False
        starts = {key: write.start for key, write in pending.items() if key[1] < self._origins.partitions(key[0])}
        try:
            arrived = self._writer.read_back(starts)
        except Failure as failure:
            if not self._rules.again:
                failure.advice = "An interrupted replay may have written there. --again sends all chosen letters."
                raise
            arrived = {}
        self._journal.end_write(letter for key in arrived for letter in pending[key].letters[: arrived[key].count])
        return True

    def _outgoing(self, result: ReplayResult) -> Iterator[Outgoing]:
        """The records to send; the letters that stay are counted in `result`."""
        letters, count = self._not_replayed(result), 0
        while portion := list(islice(letters, LOOKED_UP_TOGETHER)):
            originals = self._origins.originals(filter(plan.needs_original, portion))
            for letter in portion:
                cause = letter.cause
                outgoing = self._prepare(letter, originals.get((cause.origin, cause.partition, cause.offset)), result)
                if outgoing is None:
                    continue
                if count == self._rules.max_records:
                    result.has_more = True
                    return
                count += 1
                yield outgoing

    def _not_replayed(self, result: ReplayResult) -> Iterator[Letter]:
        for letter in self._letters:
            if not self._rules.again and self._journal.is_replayed(letter.partition, letter.record.offset):
                result.replayed_before += 1
            else:
                yield letter
        if not self._letters.chosen_count:
            result.unmatched = self._letters.read_count

    def _prepare(self, letter: Letter, original: Record | None, result: ReplayResult) -> Outgoing | None:
        origin, position = letter.cause.origin, (letter.partition, letter.record.offset)
        record = plan.record_to_replay(letter.record, original)
        if origin is None:
            result.leave(position, render.NO_ORIGIN)
        elif origin == self._selection.topic:
            result.leave(position, render.OWN_ORIGIN)
        elif not self._origins.partitions(origin):
            result.leave(position, render.bad_origin(self._origins.problems[origin]))
        elif record is None:
            result.leave(position, render.no_original(origin, is_readable=origin not in self._origins.unreadable))
        elif headers.attempts(record.headers) >= self._rules.max_attempts:
            result.leave(position, render.too_many_attempts(self._rules.max_attempts))
        else:
            partition = plan.replay_partition(letter, record.key, self._origins.partitions(origin))
            new_headers = self._selection.headers.replay_headers(record.headers)
            return Outgoing(position, (origin, partition), record._replace(headers=new_headers))
        return None

    def _write(self, records: Sequence[Outgoing], result: ReplayResult) -> None:
        batches, letters = defaultdict[Key, BatchList](BatchList), defaultdict[Key, list[Position]](list)
        now_ms = options.now_ms()
        for letter, target, record in records:
            batches[target].add_record(record._replace(timestamp=now_ms), codec=0)
            letters[target].append(letter)
        starts = self._writer.starts(batches)
        self._journal.pending = {key: PendingWrite(starts[key], letters[key]) for key in batches}
        self._journal.save()
        result.unconfirmed = len(records)
        self._writer.write({key: batch_list.close() for key, batch_list in batches.items()})
        result.sent.update(outgoing.target[0] for outgoing in records)
        result.unconfirmed = 0
        self._journal.end_write(outgoing.letter for outgoing in records)
        self._journal.save()


def _portions(records: Iterable[Outgoing]) -> Iterator[list[Outgoing]]:
    portion, size = list[Outgoing](), 0
    for outgoing in records:
        portion.append(outgoing)
        size += max_encoded_size(outgoing.record.key, outgoing.record.value, outgoing.record.headers)
        if size >= WRITE_BYTES:
            yield portion
            portion, size = [], 0
    if portion:
        yield portion
