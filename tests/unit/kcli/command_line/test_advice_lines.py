"""Suggested command lines use the short forms of the tutorial, and mean the same as their long forms."""

import shlex

import pytest

from kcli.command_line.advice_lines import advice_line
from tests.support.running.parsing import parse


@pytest.mark.parametrize(
    ("long", "short"),
    [
        ("topics --delete --topic orders", "topics delete orders"),
        ("topics --delete --topic list", "topics delete --topic list"),
        ("topics --delete --topic -x", "topics delete --topic -x"),
        ("configs --alter --topic orders --add-config a=1", "configs alter orders --add-config a=1"),
        (
            "console-consumer --topic orders --partition 0 --offset 7 --max-messages 1",
            "consume orders -p 0 -o 7 --max 1",
        ),
        (
            "groups reset --group billing --topic orders:0 --to-offset 8",
            "groups reset billing -t orders:0 --to-offset 8",
        ),
        ("share-groups --delete --group a --group b", "share-groups delete --group a --group b"),
        ("lag --group a=b --interval 10", "lag --group a=b --interval 10"),
        ("lag --group --topic", "lag --group --topic"),
        ("reassign-partitions --cancel --reassignment-json-file plan.json", "reassign cancel plan.json"),
        ("leader-election --election-type unclean --topic orders --partition 3", "leader-election unclean orders -p 3"),
        ("copy --topic orders --to-topic backup", "copy --topic orders --to-topic backup"),
    ],
)
def test_suggested_command_is_shortened_to_a_form_that_parses_identically(long, short):
    assert advice_line(shlex.split(long)) == f"kcli {short}"
    assert parse(long).command is not None
    assert parse(short) == parse(long)
