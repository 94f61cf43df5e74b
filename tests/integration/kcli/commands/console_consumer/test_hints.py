"""The hints and warnings of kcli consume, and the commands that they suggest."""

import shlex

import pytest

from tests.support.running.consoles import fill, numbers


def test_count_without_a_number_suggests_a_command_that_prints_a_line_for_each_record(kcli):
    fill(kcli.cluster, (None, b"two\nlines"), (None, None))
    _, err, code = kcli("consume t --count -e")
    hint, _, command = err.splitlines()[-1].partition(": kcli ")
    assert (hint, code) == ("--count N prints N records. To count them", 1)
    line, connection, rest = command.partition(f" --bootstrap-server {kcli.cluster.bootstrap}")
    assert connection  # the fixture adds it again
    words = shlex.split((line + rest).replace("TOPIC", "t").removesuffix("| wc -l"))
    assert kcli("", b"", *words)[::2] == (b"0\n1\n", 0)


def test_a_range_as_the_offset_suggests_the_two_options(kcli):
    fill(kcli.cluster, *numbers(20))
    _, err, code = kcli("consume t -p 0 -o 10:13")
    assert (err.splitlines()[-1], code) == ("For a range: --from-offset N --until-offset M, which stops before M.", 1)
    assert kcli("consume t -p 0 --from-offset 10 --until-offset 13")[::2] == (b"10\n11\n12\n", 0)


def test_partitions_after_the_topic_suggest_the_option(kcli):
    fill(kcli.cluster, (None, b"a"), topic="two")
    _, err, code = kcli("consume two:0,1 -e")
    assert (err.splitlines()[-1], code) == ("For partitions: two -p 0,1", 1)
    assert kcli("consume two -p 0,1 -e")[::2] == (b"a\n", 0)


def test_a_pattern_with_unread_by_does_not_suggest_the_incompatible_include_option(kcli):
    _, err, code = kcli("consume a.* --unread-by billing")
    assert (err.splitlines()[-1], code) == ("For all topics of the group, omit the topic.", 1)


def test_a_short_form_warns_that_kafkas_deprecation_notice_precedes_the_records(kcli):
    fill(kcli.cluster, (None, b"a"))
    out, err, code = kcli("consume t -e --property print.key=false")
    assert out.startswith(b"Option --property is deprecated")
    assert (out.splitlines()[1:], code) == ([b"a"], 0)
    assert err == (
        "Warning: --property is deprecated, and a line that says so precedes the records on standard output. "
        "With --formatter-property, there is no such line.\nProcessed a total of 1 messages\n"
    )
    assert kcli("consume t -e --formatter-property print.key=false")[0] == b"a\n"


@pytest.mark.parametrize("command", ["console-consumer --topic t", "consume t --json", "consume t --format json"])
def test_kafkas_syntax_and_json_have_no_warning_about_the_deprecation_notice(kcli, command):
    _, err, code = kcli(f"{command} --until latest --consumer-property client.id=x")
    assert ("standard output" in err, code) == (False, 0)
