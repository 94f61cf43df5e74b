"""The topic and the records of `kcli perf sweep` and `kcli perf mixed`."""

from typing import NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import INT, LONG, RecordCount, Size
from kcli.errors import UsageError
from kcli.perf import disk_check, limit_options, payloads, target_topics
from kcli.perf.disk_use import Room, Writing
from kcli.perf.limits import ENDLESS, Limits
from kcli.perf.payloads import RECORD_BYTES
from kcli.perf.target_topics import DEFAULT_TOPIC

RECORDS = 200_000


class LoadOptions(NamedTuple):
    topic: str | None
    num_records: int | None
    record_size: int
    yes: bool
    limits: Limits

    @property
    def topic_name(self) -> str:
        return self.topic or DEFAULT_TOPIC

    @property
    def records(self) -> int:
        return self.limits.record_count(self.num_records, RECORDS)

    @property
    def run_data(self) -> dict[str, object]:
        count = None if self.records == ENDLESS else self.records
        return {"topic": self.topic_name, "num_records": count, "record_size": self.record_size, **self.limits.run_data}


def load_options(latency: str, run: str = "the run") -> options.Decorator:
    """Declare the options of LoadOptions. `latency` and `run` name their subjects in the help texts."""
    topic_help = f"The topic. Default: {DEFAULT_TOPIC}, which is created."
    return options.together(
        click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help=topic_help),
        click.option(
            "--num-records", type=RecordCount(LONG), help=f"The number of records in {run}. Default: {RECORDS}."
        ),
        limit_options.limits(latency, run),
        click.option("--record-size", type=Size(INT), default=RECORD_BYTES, help=f"Default: {RECORD_BYTES}."),
        options.yes,
    )


def check_load(request: LoadOptions) -> None:
    for name, value in {"num-records": request.records, "record-size": request.record_size}.items():
        if value <= 0:
            raise UsageError(f"--{name} should be greater than zero.")
    if request.record_size > payloads.MAX_RECORD_BYTES:
        raise UsageError(f"--record-size is above {payloads.MAX_RECORD_BYTES}.")


def prepare_topic(connection: Connection, request: LoadOptions, writing: Writing) -> Room:
    """Confirm the run, check the disk space, and create the default topic. Raises Failure."""
    target_topics.confirm_test_records(connection, [request.topic_name], yes=request.yes)
    guard.approve_change(connection)
    room = disk_check.check_room(connection, [request.topic_name], writing)
    if not request.topic:
        target_topics.create_default_topic(connection)
    return room
