"""`make release-check` remembers a pass only as long as it holds, and continues after an interruption."""

import os
import signal
import subprocess
import sys

import pytest

from tests.campaigns.release_check.history import commits_since
from tests.campaigns.release_check.parts import ReleasePart
from tests.campaigns.release_check.runner import Runner
from tests.support import ROOT
from tests.support.machines.systems import linux_only, need_program
from tests.support.waiting import until

pytestmark = [pytest.mark.long, pytest.mark.timeout(300), linux_only("the campaigns need /proc")]

# The second part starts a daemon, which reads the pipe `gate` if that exists.
INTERRUPTIBLE_RUN = """
import pathlib, sys
from tests.campaigns.release_check import __main__
from tests.campaigns.release_check.parts import ReleasePart

__main__.ROOT = root = pathlib.Path(sys.argv.pop())
script = f"if [ -p {root}/build/gate ]; then setsid cat > /dev/null {root}/build/gate & wait; fi"
__main__.PARTS.clear()
__main__.PARTS.update(first=ReleasePart("true", 1), second=ReleasePart(f"sh -c '{script}'", 1))
sys.exit(__main__.main())
"""


@pytest.fixture
def checkout(tmp_path):
    subprocess.run([need_program("git"), "init", "--quiet", tmp_path], check=True)
    (tmp_path / ".gitignore").write_text("build/\n")
    (tmp_path / "source.py").write_text("version = 1\n")
    (tmp_path / "build").mkdir()
    return tmp_path


@pytest.fixture
def check(checkout, capfd):
    """Run parts, and return the exit code and the rows of the table without their seconds."""

    def run(since=None, **parts):
        exit_code = Runner(checkout, commits_since(checkout, since) if since else ()).run(parts)
        rows = capfd.readouterr().out.partition("Summary:\n")[2].partition("\n\n")[0].splitlines()
        return exit_code, [(" ".join(row.partition(" s  ")[0].split()[:-1]), row.partition(" s  ")[2]) for row in rows]

    return run


def shell(script, **fields):
    return ReleasePart(f"sh -c '{script}'", 1, **fields)


def test_only_a_whole_pass_is_remembered(check, checkout):
    runs = checkout / "build" / "runs"
    parts = {
        "broken": shell(f"echo broken >> {runs}; exit 3"),
        "impossible": shell("true", requirement=lambda: pytest.skip("There is no Java here")),
        "partial": shell(f"echo partial >> {runs}; echo SKIPPED no fish"),
        "imitated": shell(f"echo imitated >> {runs}; echo SKIPPED only on Linux; echo ok", expected_skips="on Linux"),
    }
    assert check(**parts) == (
        1,
        [
            ("broken FAILED", "exit code 3"),
            ("impossible not run", "There is no Java here"),
            ("partial not run", "it passed only in part: SKIPPED no fish"),
            ("imitated passed", "ok"),
        ],
    )
    assert check(**parts)[0] == 1
    assert runs.read_text().split() == ["broken", "partial", "imitated", "broken", "partial"]
    assert check(impossible=parts["impossible"])[0] == 1
    assert check(imitated=parts["imitated"])[0] == 0


def test_a_part_runs_again_when_one_of_its_inputs_changes(check, checkout, monkeypatch):
    def has_run():
        exit_code, [(_, note)] = check(campaign=shell("echo ok"))
        assert exit_code == 0
        return not note.startswith("earlier")

    assert has_run()
    (checkout / "README.md").write_text("A page that it does not read.")
    assert not has_run()
    (checkout / "source.py").write_text("version = 2\n")
    assert has_run()
    (checkout / "source.py").unlink()
    assert has_run()
    monkeypatch.setenv("PYTEST_ADDOPTS", "-k nothing")
    assert has_run()
    monkeypatch.setenv("COLUMNS", "77")
    assert not has_run()


def test_a_part_during_which_the_source_was_edited_has_not_passed(check, checkout):
    """The edit is even taken back before the part ends."""
    part = shell(f"echo version = 2 > {checkout}/source.py; echo version = 1 > {checkout}/source.py")
    assert check(campaign=part) == (1, [("campaign not run", "an input changed while it ran")])


def test_a_pass_does_not_count_if_the_source_is_edited_before_the_run_ends(check, checkout):
    _, rows = check(first=shell("true"), second=shell(f"echo version = 2 > {checkout}/source.py"))
    assert rows[0] == ("first not run", "an input has changed since it passed")


def git(checkout, *arguments):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
    return subprocess.check_output(["git", *identity, *arguments], cwd=checkout, text=True).strip()


def commit(checkout, text, file="source.py"):
    (checkout / file).write_text(text)
    git(checkout, "add", ".")
    git(checkout, "commit", "--quiet", "--message", text)
    return git(checkout, "rev-parse", "HEAD")[:9]


def ran(name):
    return f"{name} passed", "ok"


def accepted(name, commit):
    return f"{name} passed", f"at {commit}, with other inputs"


def test_since_accepts_the_passes_of_that_commit_and_of_later_ones(check, checkout):
    moves, chaos, lint, sim = (shell(f"echo ok # {name}") for name in ("moves", "chaos", "lint", "sim"))
    commit(checkout, "older")
    check(moves=moves)
    first = commit(checkout, "first")
    check(chaos=chaos, lint=lint)
    second = commit(checkout, "second")
    check(sim=sim)
    commit(checkout, "the fix")
    assert check(since=first, moves=moves, chaos=chaos, lint=lint, sim=sim) == (
        0,
        [ran("moves"), accepted("chaos", first), ran("lint"), accepted("sim", second)],
    )
    assert check(chaos=chaos) == (0, [ran("chaos")])


def test_since_accepts_a_pass_that_was_remembered_at_that_commit(check, checkout):
    commit(checkout, "first")
    check(chaos=shell("echo ok"))
    second = commit(checkout, "A page that it does not read.", "README.md")
    check(chaos=shell("echo ok"))
    commit(checkout, "the fix")
    assert check(since=second, chaos=shell("echo ok")) == (0, [accepted("chaos", second)])


@pytest.mark.parametrize("file", ["source.py", "untracked.py"])
def test_since_accepts_no_pass_with_uncommitted_edits(check, checkout, file):
    first = commit(checkout, "first")
    (checkout / file).write_text("an experiment")
    check(chaos=shell("echo ok"))
    commit(checkout, "the fix")
    assert check(since=first, chaos=shell("echo ok")) == (0, [ran("chaos")])


def test_since_accepts_no_pass_of_another_branch(check, checkout):
    first = commit(checkout, "first")
    abandoned = commit(checkout, "abandoned")
    check(chaos=shell("echo ok"))
    git(checkout, "reset", "--quiet", "--hard", first)
    commit(checkout, "the fix")
    assert check(since=first, chaos=shell("echo ok")) == (0, [ran("chaos")])
    assert commits_since(checkout, abandoned) == commits_since(checkout, "no-such-commit") == []


def test_since_accepts_no_pass_that_has_checked_something_else(check, checkout, monkeypatch):
    first = commit(checkout, "first")
    with monkeypatch.context() as patch:
        patch.setenv("PYTEST_ADDOPTS", "-k nothing")
        check(tests=shell("echo ok"))
    check(sim=shell("echo one seed"))
    commit(checkout, "the fix")
    assert check(since=first, tests=shell("echo ok")) == (0, [ran("tests")])
    assert check(since=first, sim=shell("echo ok; true")) == (0, [ran("sim")])


def test_a_failure_cancels_the_passes_before_it(check, checkout):
    """Going back to the commit that has passed does not revive its pass."""
    part = shell(f"grep -qv broken {checkout}/source.py && echo ok")
    first = commit(checkout, "first")
    check(chaos=part)
    second = commit(checkout, "broken")
    assert check(chaos=part)[0] == 1
    git(checkout, "checkout", "--quiet", first)
    assert check(chaos=part)[0] == 0
    git(checkout, "checkout", "--quiet", second)
    assert check(since=first, chaos=part) == (1, [("chaos FAILED", "exit code 1")])


@pytest.mark.parametrize("is_committed", [True, False])
def test_a_new_pass_of_the_code_before_a_failure_does_not_hide_the_failure(check, checkout, is_committed):
    """Somebody checks whether the part fails without the fix too, and then goes on with the fix."""
    part = shell(f"grep -qv broken {checkout}/source.py && echo ok")
    first = commit(checkout, "first")
    (checkout / "source.py").write_text("broken")
    if is_committed:
        commit(checkout, "broken")
    assert check(chaos=part)[0] == 1
    git(checkout, "reset", "--quiet", "--hard", first)
    assert check(chaos=part) == (0, [ran("chaos")])
    commit(checkout, "still broken")
    assert check(since=first, chaos=part) == (1, [("chaos FAILED", "exit code 1")])


def test_since_accepts_no_pass_for_the_files_that_have_failed_in_a_rewritten_commit(check, checkout):
    part = shell(f"grep -qv broken {checkout}/source.py && echo ok")
    first = commit(checkout, "first")
    commit(checkout, "broken")
    assert check(chaos=part)[0] == 1
    git(checkout, "reset", "--quiet", "--hard", first)
    commit(checkout, "the harmless half")
    assert check(chaos=part) == (0, [ran("chaos")])
    commit(checkout, "broken")
    assert check(since=first, chaos=part) == (1, [("chaos FAILED", "exit code 1")])


def test_since_accepts_the_pass_of_a_fix_after_another_fix(check, checkout):
    part = shell(f"grep -qv broken {checkout}/source.py && echo ok")
    first = commit(checkout, "broken")
    assert check(chaos=part)[0] == 1
    fix = commit(checkout, "the fix")
    check(chaos=part)
    commit(checkout, "another fix")
    assert check(since=first, chaos=part) == (0, [accepted("chaos", fix)])


def test_since_accepts_a_pass_at_the_commit_at_which_the_part_had_failed_before(check, checkout):
    part = shell(f"test -e {checkout}/build/server && echo ok")
    first = commit(checkout, "first")
    assert check(chaos=part)[0] == 1
    (checkout / "build" / "server").touch()
    assert check(chaos=part)[0] == 0
    commit(checkout, "the fix")
    assert check(since=first, chaos=part) == (0, [accepted("chaos", first)])


def test_since_takes_any_name_of_a_commit(checkout):
    first = commit(checkout, "first")
    git(checkout, "tag", "--annotate", "--message", "A tag with the name of a file", "source.py")
    second = commit(checkout, "second")
    for name in (first, "source.py", "HEAD~1", ":/first"):
        assert [found[:9] for found in commits_since(checkout, name)] == [second, first]


def test_since_refuses_an_unknown_commit_before_any_part_runs(checkout, capfd):
    commit(checkout, "first")
    with pytest.raises(subprocess.CalledProcessError) as refusal:
        complete_run(checkout, "1", "--since", "no-such-commit")
    assert (refusal.value.returncode, refusal.value.output) == (2, "")
    assert "no-such-commit is neither HEAD nor one of its ancestors" in capfd.readouterr().err


def test_the_advice_after_a_failure_keeps_since(checkout, capfd):
    first = commit(checkout, "first")
    Runner(checkout, commits_since(checkout, first)).run({"chaos": shell("false")})
    assert capfd.readouterr().out.endswith("To run what has not passed, repeat the command.\n")
    Runner(checkout).run({"chaos": shell("false")})
    assert capfd.readouterr().out.endswith("make release-check PART='chaos'\n")
    Runner(checkout, commits_since(checkout, first)).run({"chaos": shell("true")})
    assert "repeat" not in capfd.readouterr().out.splitlines()[-1]


def test_a_named_part_needs_a_pass_with_the_present_inputs(checkout):
    first = commit(checkout, "first")
    complete_run(checkout, "1")
    commit(checkout, "the fix")
    assert f"[1/2] first: passed at {first}\n" in complete_run(checkout, "1", "--since", first)
    assert "[1/1] first, about 1 min" in complete_run(checkout, "1", "--since", first, "first")


def complete_run(checkout, test_seed, *arguments):
    command = [sys.executable, "-c", INTERRUPTIBLE_RUN, *arguments, checkout]
    return subprocess.check_output(command, cwd=ROOT, env={**os.environ, "TEST_SEED": test_seed}, text=True)


def open_if_read(pipe):
    """Return the descriptor of a pipe's writing end as soon as a process reads from it."""
    try:
        return os.open(pipe, os.O_WRONLY | os.O_NONBLOCK)
    except OSError:
        return None


def has_lost_its_reader(descriptor):
    try:
        os.write(descriptor, b".")
    except BrokenPipeError:
        return True
    return False


@pytest.mark.parametrize(
    ("stop_signal", "exit_code"), [(signal.SIGINT, 130), (signal.SIGTERM, 130), (signal.SIGKILL, -signal.SIGKILL)]
)
def test_an_interrupted_run_leaves_no_daemon_and_continues(checkout, stop_signal, exit_code):
    need_program("setsid")
    gate = checkout / "build" / "gate"
    os.mkfifo(gate)
    command = [sys.executable, "-c", INTERRUPTIBLE_RUN, checkout]
    with subprocess.Popen(command, cwd=ROOT, env={**os.environ, "TEST_SEED": "1"}) as process:
        descriptor = until(lambda: open_if_read(gate), 60, "the daemon")
        process.send_signal(stop_signal)
    assert process.returncode == exit_code
    until(lambda: has_lost_its_reader(descriptor), 60, "the end of the daemon")
    os.close(descriptor)
    gate.unlink()
    assert "[1/2] first: passed earlier\n[2/2] second, about 1 min" in complete_run(checkout, "1")


def test_a_pass_with_one_test_seed_does_not_count_for_another(checkout):
    assert ["passed earlier" in complete_run(checkout, test_seed) for test_seed in ("1", "2")] == [False, False]
