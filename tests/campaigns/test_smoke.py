"""`make smoke` reports each part truthfully."""

import subprocess

import pytest

from tests.campaigns import smoke
from tests.campaigns.smoke import Part
from tests.support.machines.systems import need_program


def test_parts_after_a_failed_one_still_run_and_the_summary_lists_all(tmp_path, monkeypatch, capfd):
    monkeypatch.setattr(smoke, "LOGS", tmp_path)
    parts = {
        "broken": Part("sh -c 'echo a record is lost; exit 3'"),
        "impossible": Part("false", lambda: pytest.skip("There is no Java here")),
        "uninstalled": Part("no-such-program --version"),
        "working": Part("echo no anomalies"),
    }
    assert smoke.run_parts(parts) == 1
    output, summary = capfd.readouterr().out.split("Summary:\n")
    assert "    a record is lost\n" in output
    *rows, advice = summary.splitlines()
    assert [(*row.split()[:2], row.partition(" s  ")[2]) for row in rows] == [
        ("broken", "FAILED", "exit code 3"),
        ("impossible", "skipped", "There is no Java here"),
        ("uninstalled", "skipped", "no-such-program is not on the PATH"),
        ("working", "passed", "no anomalies"),
    ]
    assert "To repeat: make smoke PART='broken'" in advice


def test_a_part_fails_even_if_its_caller_tells_make_to_ignore_errors(tmp_path, monkeypatch):
    (tmp_path / "Makefile").write_text("broken: ; exit 3\n")
    monkeypatch.setenv("MAKEFLAGS", "i")
    assert smoke.run_part("broken", Part(f"{need_program('make')} -C {tmp_path}"), tmp_path).status == smoke.FAILED


def test_the_end_of_a_part_spares_the_other_processes_of_its_caller(tmp_path):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as bystander:
        assert smoke.run_part("working", Part("true"), tmp_path).status == smoke.PASSED
    assert bystander.returncode == 0
