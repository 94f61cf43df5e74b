"""A prompt that nobody answers gives up, and changes nothing."""

import os
import select

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import TerminalText

WORLD = "broker 1\ntopic rides 1:1:1\nlog rides 0 0 1200 1000 1"
ACL = "--allow-principal User:bob --operation Write --topic rides"


class Keyboard(TerminalText):
    """A terminal on which the user types these lines, and then leaves. It records how long the command would wait."""

    def __init__(self, lines, monkeypatch):
        super().__init__(lines)
        self.waits_s = []
        monkeypatch.setattr("sys.stdin", self)
        monkeypatch.setattr("os.tcgetpgrp", lambda descriptor: os.getpid())
        monkeypatch.setattr(select, "select", self.select)

    def fileno(self):
        return -1

    def select(self, readers, writers, errors, timeout_s):
        self.waits_s.append(timeout_s)
        return readers if self.tell() < len(self.getvalue()) else [], [], []


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script(WORLD)
    return script


@pytest.mark.parametrize(
    ("line", "option"),
    [
        ("topics delete rides", "--yes"),
        ("topics create trips --context prod", "--yes"),
        (f"acls --remove {ACL}", "--force"),
    ],
)
def test_each_kind_of_prompt_gives_up_after_five_minutes(line, option, script, tmp_path, monkeypatch):
    script(f"kcli acls --add {ACL}")
    if "--context" in line:
        script("kcli context set prod -b host1:9092 --protected")
    before = script("kcli topics --list\nkcli acls --list")
    keyboard = Keyboard("", monkeypatch)

    _, err, code = run(line.split(), script.world, tmp_path)

    assert "Nobody has answered the prompt within 5 minutes" in err
    assert (f"add {option}." in err, keyboard.waits_s, code) == (True, [300], 1)
    assert script("kcli topics --list\nkcli acls --list") == before
    _, err, code = run([*line.split(), option], script.world, tmp_path)
    assert code == 0, err


def test_an_unclear_reply_repeats_the_question_with_the_same_limit(script, tmp_path, monkeypatch):
    keyboard = Keyboard("yse\n", monkeypatch)
    _, err, code = run(["topics", "delete", "rides"], script.world, tmp_path)
    assert (err.count("[y/N]"), keyboard.waits_s, code) == (2, [300, 300], 1)
    assert "rides" in script("kcli topics --list")
