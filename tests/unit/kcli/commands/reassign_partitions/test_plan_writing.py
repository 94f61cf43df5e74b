"""A plan file is written completely or not at all."""

import errno
import json
import os

import pytest

from kcli.client.model.moves import ReassignmentPlan
from kcli.commands.reassign_partitions.plan_files import write_plan
from kcli.errors import Failure

resource = pytest.importorskip("resource")
PLAN = ReassignmentPlan({}, "cluster", {})


def test_a_failed_write_leaves_no_file(tmp_path):
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, limits[1]))
    try:
        with pytest.raises(Failure, match="Unable to write file"):
            write_plan(str(tmp_path / "plan.json"), PLAN)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert list(tmp_path.iterdir()) == []


def test_a_named_pipe_is_written_and_not_replaced(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with open(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb") as pipe:
        write_plan(str(tmp_path / "pipe"), PLAN)
        assert json.load(pipe)["partitions"] == []


@pytest.mark.parametrize("code", [errno.EACCES, errno.EBUSY], ids=["the directory is read-only", "a mounted file"])
def test_a_file_that_cannot_be_replaced_is_overwritten(tmp_path, monkeypatch, code):
    def reject(source, target):
        raise OSError(code, os.strerror(code))

    monkeypatch.setattr(os, "replace", reject)
    path = tmp_path / "plan.json"
    path.write_text("an earlier plan")
    write_plan(str(path), PLAN)
    assert (list(tmp_path.iterdir()), json.loads(path.read_text())["partitions"]) == ([path], [])


def test_a_symbolic_link_is_followed(tmp_path):
    (tmp_path / "link").symlink_to("plan.json")
    write_plan(str(tmp_path / "link"), PLAN)
    assert json.loads((tmp_path / "plan.json").read_text())["partitions"] == []
