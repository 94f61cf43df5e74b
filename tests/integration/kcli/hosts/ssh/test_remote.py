"""The agent that kcli runs on remote hosts, tested locally: processes, ports, files."""

import io
import json
import os
import socket
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest

from kcli.hosts.ssh import keeper, session
from kcli.hosts.ssh.remote import files, operator_lock, ports, processes, service
from kcli.hosts.ssh.remote.messages import MARK, Rejection
from tests.support.machines.systems import linux_only
from tests.support.waiting import free_port, until

pytestmark = linux_only("kcli hosts manages no other hosts")

FULL = "/dev/full"  # each write to it fails as on a full disk


def test_a_zombie_process_counts_as_ended() -> None:
    child = subprocess.Popen(["true"])
    until(lambda: Path(f"/proc/{child.pid}/stat").read_text().split()[2] == "Z", 10, "the child to end")
    assert processes.has_ended(child.pid)
    child.wait()
    assert processes.has_ended(child.pid)
    assert not processes.has_ended(os.getpid())


def test_listens_is_true_only_for_the_process_that_listens_on_the_port() -> None:
    with socket.create_server(("", 0)) as listener, subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
        port = listener.getsockname()[1]
        assert processes.listens(os.getpid(), port)
        assert not processes.listens(other.pid, port)
        assert not processes.listens(os.getpid(), 1)


def waiting_program(*words: object) -> subprocess.Popen[bytes]:
    """Start a Python process with these arguments, which exits when its standard input is closed."""
    process = subprocess.Popen([sys.executable, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert process.stdout
    process.stdout.readline()
    return process


def test_port_check_does_not_bind_the_ports_of_a_starting_node(tmp_path: Path) -> None:
    config, port = tmp_path / "server.properties", free_port()
    (tmp_path / "nodes.json").write_text(json.dumps([{"command": ["kcli_server", str(config)], "port": port}]))
    with (
        waiting_program("-uc", "print(); open(0).read()", "kcli_server", config),
        socket.create_server(("127.0.0.1", 0)) as controller,
    ):
        request = {"home": str(tmp_path), "ports": [port, controller.getsockname()[1]], "greeting": "", "serves": True}
        assert ports.OpenPorts().open(request) == {"taken": [], "closed": [port]}
        assert not processes.listening_sockets(port)


def test_unrelated_process_with_the_same_arguments_is_not_mistaken_for_the_supervisor(tmp_path: Path) -> None:
    for name in ("keeper.py", "viewer.py"):
        (tmp_path / name).write_text("print(flush=True); open(0).read()")
    with waiting_program(tmp_path / "viewer.py", tmp_path / "nodes.json"):
        assert processes.keeper(str(tmp_path)) is None
        with waiting_program(tmp_path / "keeper.py", tmp_path / "nodes.json") as real:
            assert processes.keeper(str(tmp_path)) == real.pid


def test_the_remote_program_needs_only_the_standard_library() -> None:
    program = session.agent()
    code = f"import sys; exec(sys.stdin.buffer.read({len(program)}))"
    requests = b'{"action": "reach", "places": []}\n{"action": "write", "home": "/proc/none", "files": {}}\n'
    done = subprocess.run([sys.executable, "-I", "-S", "-c", code], input=program + requests, capture_output=True)
    responses = done.stdout.decode().splitlines()
    assert responses[0] == f'{MARK}{{"results": []}}'
    assert responses[1].startswith(f'{MARK}{{"refused": "/proc/none')
    assert (done.stderr, done.returncode) == (b"", 0)


def test_only_a_command_that_changes_the_host_takes_its_lock(tmp_path: Path) -> None:
    request = {"home": str(tmp_path), "words": ["echo", "a"]}
    assert (service.query(request), os.listdir(tmp_path)) == ({"output": "a\n"}, [])
    assert (service.call(request), os.listdir(tmp_path)) == ({"output": "a\n"}, [".lock"])


def test_archive_with_a_path_outside_the_target_directory_is_rejected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        archive.addfile(tarfile.TarInfo("../outside"))
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(packed.getvalue())))
    request = {"bytes": len(packed.getvalue()), "into": f"{tmp_path}/new/inner", "whole": False, "below": ""}
    with pytest.raises(Rejection, match="is outside the target directory"):
        files.unpack(request)
    assert not (tmp_path / "new/outside").exists()


def test_supervisor_restarts_a_node_even_when_the_disk_is_full(tmp_path: Path) -> None:
    (tmp_path / "server.out").symlink_to(FULL)
    node = {"command": ["false"], "log": str(tmp_path), "environment": {}, "core": None}
    (tmp_path / "nodes.json").write_text(f"[{keeper.json.dumps(node)}]")
    nodes = keeper.Keeper(str(tmp_path / "nodes.json"))
    nodes.load()
    nodes.start()
    nodes.running[str(tmp_path)].wait()
    nodes.check()
    assert [*nodes.start_at] == [str(tmp_path)], "it is started again"


def test_only_one_operator_at_a_time_gets_the_lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(operator_lock, "PATIENCE_S", 0)
    first, second = operator_lock.OperatorLock(), operator_lock.OperatorLock()
    assert first.acquire({"home": str(tmp_path), "operator": "ann"}) == {"taken_by": None}
    assert first.acquire({"home": str(tmp_path), "operator": "ann"}) == {"taken_by": None}
    assert second.acquire({"home": str(tmp_path), "operator": "bob"}) == {"taken_by": "ann", "pid": os.getpid()}


def test_a_strict_umask_closes_no_new_parent_of_the_nodes_directories(tmp_path: Path) -> None:
    (tmp_path / "old").mkdir(0o700)
    data = f"{tmp_path}/old/disk/data"
    umask = os.umask(0o077)
    try:
        service.call({"home": f"{tmp_path}/srv/apps/kafka", "words": ["mkdir", "-p", data], "creates": [data]})
    finally:
        os.umask(umask)
    modes = {str(path.relative_to(tmp_path)): path.stat().st_mode & 0o777 for path in tmp_path.glob("*/**/")}
    assert modes == {
        **dict.fromkeys(("srv", "srv/apps", "old/disk"), 0o711),
        **dict.fromkeys(("srv/apps/kafka", "old", "old/disk/data"), 0o700),
    }
