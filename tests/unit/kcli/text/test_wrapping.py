"""Lines that fit a terminal."""

import pytest

from kcli.text.shell_commands import line
from kcli.text.wrapping import wrap_command, wrap_notice, wrap_sentence


def test_a_sentence_breaks_only_between_words():
    assert wrap_sentence("See under-replicated-partitions of t", 20, "  ") == [
        "See",
        "  under-replicated-partitions",
        "  of t",
    ]


def test_a_command_breaks_before_an_option():
    assert wrap_command("kcli topics --describe --topic 'a --b' --context prod", 30, " ") == [
        " kcli topics --describe \\",
        "   --topic 'a --b' \\",
        "   --context prod",
    ]


def test_a_notice_breaks_between_words_and_its_command_can_still_be_pasted():
    notice = "There is nothing to undo here. To see all changes: kcli history --bootstrap-server localhost:9092"
    row = "orders-0  a row of a table is left as it is"
    assert wrap_notice(f"{notice}\n{row}", 40).splitlines() == [
        "There is nothing to undo here. To see",
        "all changes:",
        "  kcli history \\",
        "    --bootstrap-server localhost:9092",
        row,
    ]


def test_a_name_that_looks_like_a_command_is_not_set_apart_as_one():
    group = "x: kcli $(reboot)"
    notice = f"Group {group} is active. To see its members: {line(['groups', 'describe', group])}"
    assert wrap_notice(notice, 40) == notice


def test_a_name_with_a_final_period_does_not_turn_a_command_into_a_sentence():
    notice = f"To skip them: {line(['groups', 'reset', 'reboot', '--topic', 'orders.'])}"
    assert wrap_notice(notice, 32).splitlines() == [
        "To skip them:",
        "  kcli groups reset reboot \\",
        '    --topic "orders."',
    ]


def test_the_value_of_a_suggested_option_does_not_begin_a_line():
    notice = "To name these: --operation Read --allow-host reboot"
    assert wrap_notice(notice, 46).splitlines() == ["To name these:", "  --operation Read --allow-host reboot"]


def test_the_path_of_a_suggested_command_does_not_begin_a_line():
    assert wrap_notice("Move it away: mv /data /data.old", 24).splitlines() == ["Move it away:", "  mv /data /data.old"]


@pytest.mark.parametrize(
    "notice",
    [
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets",
        "Examples: --topic orders, --broker 0, --user ann, --client-id web.",
    ],
)
def test_a_list_of_options_is_wrapped_as_a_sentence(notice):
    assert wrap_notice(notice, 46).splitlines() == wrap_sentence(notice, 46)


def test_a_comma_in_a_value_does_not_turn_options_into_a_sentence():
    notice = "To select exactly these: --group a, --consumer.config reboot"
    assert wrap_notice(notice, 54).splitlines() == ["To select exactly these:", "  --group a, --consumer.config reboot"]
