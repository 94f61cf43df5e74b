"""The console consumer as a member of a group."""

import os
from collections.abc import Callable

from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.group.group_settings import GroupSettings
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.nonblocking_output import Output
from kcli.commands.console_consumer.group_printer import GroupPrinter
from kcli.commands.console_consumer.reader import START_TIMEOUT_MS, ReadTask, TaskReader
from kcli.errors import FAILED, Failure
from kcli.records.ranges.leaderless import LeaderlessPartitions

EXPLAIN_AFTER_MS = 2_000.0  # without a record


class MemberReader(TaskReader):
    """Reads the partitions that the group assigns, and commits what has been written."""

    printer: GroupPrinter

    def __init__(
        self,
        task: ReadTask,
        network: Network,
        group: GroupSettings,
        out: Output,
        check: Callable[[], None],
        random_bytes: Callable[[int], bytes] = os.urandom,
    ) -> None:
        """`check` raises Stopped when the run has to end."""
        super().__init__(task, network)
        self._out = out
        self._check = check
        self._now_ms = network.now_ms
        self._idle_since_ms = 0.0
        self._is_explained = False
        self.printer = GroupPrinter(
            task.formatter, task.filter, task.max_records, skip=task.skip, out=out, check=check, now_ms=network.now_ms
        )
        fetcher = Fetcher(network, task.settings)
        self._leaderless = LeaderlessPartitions(network, fetcher, tuple)
        self.printer.member = self._member = GroupReader(
            network, fetcher, task.selection, group, self.printer, random_bytes
        )

    def _read(self) -> None:
        printer = self.printer
        member = self._member
        timeout_ms = self._task.timeout_ms
        idle_since_ms = self._now_ms()
        current_timeout_ms = max(timeout_ms, START_TIMEOUT_MS)
        while printer.remaining > 0:
            self._check()
            if member.seen and current_timeout_ms != timeout_ms:
                idle_since_ms = self._now_ms()
                current_timeout_ms = timeout_ms
            deadline_ms = idle_since_ms + current_timeout_ms
            has_records = member.poll(max(min(deadline_ms - self._now_ms(), self._leaderless.check()), 0))
            while printer.remaining > 0 and (chunk := member.next_chunk()):
                printer.print_chunk(chunk)
            printer.write()
            self._explain_silence()
            if has_records:
                idle_since_ms = self._now_ms()
            elif self._now_ms() >= deadline_ms:
                if member.refusal:
                    raise Failure(f"Nothing could be read within {current_timeout_ms:g} ms.")
                self._leaderless.raise_if_unread()
                self._report_timeout()
                return
            elif self._out.is_closed:
                return

    def _explain_silence(self, *, ends: bool = False) -> None:
        """Say once why --from-beginning prints no records: the group has committed offsets."""
        if self.printer.count or not self._member.resumed or self._task.settings.reset != "earliest":
            return
        self._idle_since_ms = self._idle_since_ms or self._now_ms()
        if self._is_explained or (self._now_ms() < self._idle_since_ms + EXPLAIN_AFTER_MS and not ends):
            return
        self._is_explained = True
        assert self._task.group
        group = self._task.group.group
        topic = self._task.selection.topic
        scope = () if topic is None else ("--topic", topic)
        self._warn(
            Failure(
                f"Group {group} resumes from its committed offsets: "
                "--from-beginning only applies to groups without offsets.",
                "To read all records again:",
                command=("groups", "reset", "--group", group, *scope, "--to", "earliest"),
            )
        )

    def _close(self) -> int:
        self._explain_silence(ends=True)
        code = super()._close()
        try:
            self._member.leave()
        except Failure as failure:
            self._warn(failure)
            code = FAILED
        return code
