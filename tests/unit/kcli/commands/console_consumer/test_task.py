"""How the options of the console consumer become its range and its configs."""

import pytest

from kcli.client.connection import Connection
from kcli.commands.console_consumer.task import check_range, consumer_configs, plan_task
from kcli.errors import ConfigurationError
from kcli.presentation import Presentation
from kcli.records.ranges.offset_range import Bounds
from kcli_protocol.special_timestamps import EARLIEST
from tests.support.running.parsing import parse_request


def plan(options, configs=()):
    request = parse_request(f"console-consumer --topic t {options}")
    check_range(request)
    return plan_task(request, Connection((), consumer_configs(dict(configs), request)), None, Presentation())


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--from-offset 5 --until-offset 5", "--from-offset 5 is not before --until-offset 5"),
        ("--from-offset 6 --until-offset 5", "--from-offset 6 is not before --until-offset 5"),
        ("--from-offset -1", "--from-offset -1 is not an offset"),
        ("--until-offset -1", "--until-offset -1 is not an offset"),
        ("--since 2026-01-02 --until 2026-01-01", "The start 2026-01-02 is after --until 2026-01-01"),
        ("--key-format int --key seven", "--key"),
    ],
)
def test_an_empty_range_or_an_invalid_value_is_rejected(options, message):
    with pytest.raises(ConfigurationError, match=message):
        plan(options)


@pytest.mark.parametrize(
    ("options", "bounds"),
    [
        ("--from-offset 0 --until-offset 1", Bounds(None, None, from_offset=0, until_offset=1)),
        ("--since 1970-01-01T00:00:01Z --until 1970-01-01T00:00:01Z", Bounds(1000, 1000)),
        ("--since latest", Bounds(since_ms=2**63 - 1)),
    ],
)
def test_newest_searches_within_the_range(options, bounds):
    assert plan(f"--newest 1 {options}").range.bounds() == bounds


@pytest.mark.parametrize(
    ("options", "reset", "starts_at_end"),
    [
        ("", "earliest", False),
        ("", "none", True),
        ("--partition 0", "earliest", True),
        ("--partition 0 --from-beginning", "earliest", False),
    ],
)
def test_a_partition_ignores_auto_offset_reset_as_in_kafkas_tool(options, reset, starts_at_end):
    assert plan(options, {"auto.offset.reset": reset}).range.waits_for_new_records is starts_at_end


@pytest.mark.parametrize(("options", "start"), [("", EARLIEST), ("--partition 3 --offset 7", 7)])
def test_where_a_partition_starts_that_is_created_later(options, start):
    assert plan(options).range.new_partition_start == start


@pytest.mark.parametrize(
    ("options", "reset"),
    [
        ("", "latest"),
        ("--since -1h", "earliest"),
        ("--from-offset 5", "earliest"),
        ("--offset -5", "earliest"),
        ("--until latest", "earliest"),
        ("--partition 0 --offset 5 --until latest", "latest"),
        ("-n 1 --partition 0", "earliest"),
        ("-n 1 --offset 5", "earliest"),
        ("-n 1 --partition 0 --offset 5", "none"),
    ],
)
def test_where_reading_continues_if_the_next_record_is_deleted(options, reset):
    assert plan(options).configs.reset == reset


def test_topics_are_created_and_internal_topics_included_only_on_request():
    default = plan("").selection
    requested = plan("", {"allow.auto.create.topics": "true", "exclude.internal.topics": "false"}).selection
    assert [(selection.create, selection.internal) for selection in (default, requested)] == [
        (False, False),
        (True, True),
    ]


@pytest.mark.parametrize(
    ("line", "creates"),
    [
        ("console-consumer --topic t --group g", True),
        ("console-consumer --topic t --group g --until latest", False),
        ("console-consumer --include t --group g", False),
        ("consume t -g g", False),
    ],
)
def test_only_kafkas_syntax_lets_a_member_create_the_topic_that_it_would_wait_for(line, creates):
    assert plan_task(parse_request(line), Connection((), {}), "g", Presentation()).selection.create is creates


@pytest.mark.parametrize(
    ("options", "warns"),
    [("", False), ("--last 1", True), ("--grep a", True), ("--last 1 --isolation-level read_uncommitted", False)],
)
def test_ranges_and_searches_warn_of_uncommitted_records(options, warns):
    assert plan(options).warns_of_transactions is warns
