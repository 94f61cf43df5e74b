"""Lines that fit a terminal."""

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
