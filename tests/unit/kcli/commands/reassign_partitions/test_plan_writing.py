"""A plan file is written completely or not at all."""

import json
import os

import pytest

from kcli.client.model.moves import ReassignmentPlan
from kcli.commands.reassign_partitions.plan_files import write_plan
from kcli.errors import Failure

resource = pytest.importorskip("resource")
PLAN = ReassignmentPlan({}, "cluster", {})


def fail_to_write(path, limit):
    limits = resource.getrlimit(limit)
    resource.setrlimit(limit, (0, limits[1]))
    try:
        with pytest.raises(Failure, match="Unable to write file"):
            write_plan(str(path), PLAN)
    finally:
        resource.setrlimit(limit, limits)


def test_a_failed_write_leaves_no_file(tmp_path):
    fail_to_write(tmp_path / "plan.json", resource.RLIMIT_FSIZE)
    assert list(tmp_path.iterdir()) == []


def test_a_failed_write_removes_no_symbolic_link(tmp_path):
    (tmp_path / "link").symlink_to("plan.json")
    fail_to_write(tmp_path / "link", resource.RLIMIT_FSIZE)
    assert (tmp_path / "link").is_symlink()


def test_a_file_that_cannot_be_opened_stays(tmp_path):
    (tmp_path / "plan.json").write_text("an earlier plan")
    fail_to_write(tmp_path / "plan.json", resource.RLIMIT_NOFILE)
    assert (tmp_path / "plan.json").read_text() == "an earlier plan"


def test_a_named_pipe_is_written_and_not_replaced(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with open(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb") as pipe:
        write_plan(str(tmp_path / "pipe"), PLAN)
        assert json.load(pipe)["partitions"] == []


def test_an_existing_file_is_written_in_place(tmp_path):
    """It keeps its owner, links and write protection, and may be mounted or lie in a read-only directory."""
    (tmp_path / "plan.json").write_text("an earlier plan")
    (tmp_path / "link").hardlink_to(tmp_path / "plan.json")
    write_plan(str(tmp_path / "plan.json"), PLAN)
    assert json.loads((tmp_path / "link").read_text())["partitions"] == []


def test_a_file_may_have_the_longest_name(tmp_path):
    path = tmp_path / ("p" * os.pathconf(tmp_path, "PC_NAME_MAX"))
    write_plan(str(path), PLAN)
    assert json.loads(path.read_text())["partitions"] == []


def test_a_symbolic_link_is_followed(tmp_path):
    (tmp_path / "link").symlink_to("plan.json")
    write_plan(str(tmp_path / "link"), PLAN)
    assert json.loads((tmp_path / "plan.json").read_text())["partitions"] == []
