"""Every skipped line can be found, and a terminal is not flooded."""

import tempfile

from kcli.commands.console_producer.skipped_lines import SkippedLines

MESSAGES = [f"Line {number}: invalid (skipped)" for number in range(1, 31)]


def skip_on_terminal(count, directory, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(directory))
    shown = []
    skipped = SkippedLines(shown.append, is_terminal=True)
    for number in range(1, count + 1):
        skipped.add(number, "invalid")
    skipped.finish()
    return shown


def test_ten_lines_need_no_file(tmp_path, monkeypatch):
    assert skip_on_terminal(10, tmp_path, monkeypatch) == MESSAGES[:10]
    assert not [*tmp_path.glob("kcli-skipped-*")]


def test_a_terminal_shows_ten_lines_and_a_file_has_all(tmp_path, monkeypatch):
    shown = skip_on_terminal(30, tmp_path, monkeypatch)
    (path,) = tmp_path.glob("kcli-skipped-*")
    notice = f"Further skipped lines are not shown. All are listed in {path}"
    assert shown == [*MESSAGES[:10], notice, "30 lines were skipped."]
    assert path.read_text().splitlines() == MESSAGES


def test_a_file_that_cannot_be_written_is_reported_once(tmp_path, monkeypatch):
    problem, summary = skip_on_terminal(30, tmp_path / "missing", monkeypatch)[10:]
    assert problem.startswith("Cannot list the further skipped lines in a file: No such file or directory\n")
    assert summary == "30 lines were skipped."


def test_only_a_terminal_shortens_a_long_line_and_it_keeps_the_number():
    reason = f"No header key separator found in pair '{'x' * 500_000}' on line number 7"
    shown = []
    SkippedLines(shown.append, is_terminal=True).add(7, reason)
    SkippedLines(shown.append, is_terminal=False).add(7, reason)
    assert shown == [f"Line 7: {reason[:300]}... (skipped)", f"{reason} (skipped)"]
