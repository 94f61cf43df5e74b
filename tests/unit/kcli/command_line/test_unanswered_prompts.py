"""A prompt that nobody answers gives up, and changes nothing."""

import select

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import TerminalText

WORLD = "broker 1\ntopic rides 1:1:1\nlog rides 0 0 1200 1000 1"
ACL = "--allow-principal User:bob --operation Write --topic rides"
LISTS = "kcli topics --list\nkcli acls --list"


class Keyboard(TerminalText):
    """A terminal on which the user types these lines, and then leaves. It records how long the command would wait."""

    def __init__(self, lines, monkeypatch):
        super().__init__(lines)
        self.waits_s = []
        monkeypatch.setattr("sys.stdin", self)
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


def prepare(script, line):
    """Create what the line needs in order to prompt, and return the topics and ACLs."""
    script(f"kcli acls --add {ACL}")
    if "--context" in line:
        script("kcli context set prod -b host1:9092 --protected")
    return script(LISTS)


each_kind_of_prompt = pytest.mark.parametrize(
    ("line", "option"),
    [
        ("topics delete rides", "--yes"),
        ("topics create trips --context prod", "--yes"),
        (f"acls --remove {ACL}", "--force"),
    ],
)


@each_kind_of_prompt
def test_each_kind_of_prompt_gives_up_after_five_minutes(line, option, script, tmp_path, monkeypatch):
    before = prepare(script, line)
    keyboard = Keyboard("", monkeypatch)

    _, err, code = run(line.split(), script.world, tmp_path)

    assert "Nobody has answered the prompt within 5 minutes" in err
    assert (f"add {option}." in err, keyboard.waits_s, code) == (True, [300], 1)
    assert script(LISTS) == before
    _, err, code = run([*line.split(), option], script.world, tmp_path)
    assert code == 0, err


@each_kind_of_prompt
def test_each_kind_of_prompt_fails_with_advice_at_the_end_of_its_input(line, option, script, tmp_path, monkeypatch):
    before = prepare(script, line)
    monkeypatch.setattr("sys.stdin", TerminalText(""))

    _, err, code = run(line.split(), script.world, tmp_path)

    assert f"To skip this prompt, add {option}.\n" in err
    assert "The input has ended without an answer to the prompt" in err
    assert (err.endswith(f"without a prompt, add {option}.\n"), code, script(LISTS)) == (True, 1, before)


@pytest.mark.parametrize(
    ("line", "option"), [("topics create trips --context prod", "--yes"), (f"acls --remove {ACL}", "--force")]
)
def test_a_ci_job_does_not_wait_for_a_required_confirmation(line, option, script, tmp_path, monkeypatch):
    before = prepare(script, line)
    keyboard = Keyboard("", monkeypatch)
    monkeypatch.setenv("CI", "1")

    _, err, code = run(line.split(), script.world, tmp_path)

    assert (f"add {option}." in err, keyboard.waits_s, code, script(LISTS)) == (True, [], 1, before)
    assert "kcli does not use the terminal while the variable CI is set." in err


def test_an_unclear_reply_repeats_the_question_with_the_same_limit(script, tmp_path, monkeypatch):
    keyboard = Keyboard("yse\n", monkeypatch)
    _, err, code = run(["topics", "delete", "rides"], script.world, tmp_path)
    assert (err.count("[y/N]"), keyboard.waits_s, code) == (2, [300, 300], 1)
    assert "rides" in script("kcli topics --list")
