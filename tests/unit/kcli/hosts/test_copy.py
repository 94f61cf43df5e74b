"""Which permissions the files get that `kcli hosts copy` sends."""

import subprocess
import tarfile

import pytest

from tests.support.machines.memory_hosts import MemoryHosts
from tests.support.machines.systems import linux_only

pytestmark = linux_only("it needs the permissions of Unix")


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    return MemoryHosts(tmp_path, monkeypatch)


@pytest.fixture
def sent(hosts, monkeypatch):
    """The mode of each file that host1 has received."""
    modes = {}
    answer = hosts.hosts["host1"].answer

    def receive(action, request):
        if action == "unpack":
            with tarfile.open(fileobj=request["attachment"]) as archive:
                modes.update({member.name: member.mode for member in archive if member.isfile()})
        return answer(action, request)

    monkeypatch.setattr(hosts.hosts["host1"], "answer", receive)
    return modes


def create(directory, modes):
    """Create files, and directories for the names that end with a slash."""
    for name, mode in modes.items():
        path = directory / name
        path.mkdir() if name.endswith("/") else path.touch()
        path.chmod(mode)


def test_a_file_loses_the_permissions_that_its_directories_deny(hosts, sent, tmp_path):
    create(tmp_path, {"conf/": 0o755, "conf/a/": 0o700, "conf/a/b/": 0o755, "conf/team/": 0o750})
    create(tmp_path, {"conf/a/b/key": 0o644, "conf/team/run": 0o755, "conf/z": 0o644})
    assert "!" not in hosts(f"copy {tmp_path}/conf /opt")
    assert sent == {"conf/a/b/key": 0o600, "conf/team/run": 0o750, "conf/z": 0o644}


def test_a_link_does_not_open_a_file_of_a_private_directory(hosts, sent, tmp_path):
    create(tmp_path, {"tls/": 0o755, "tls/versions/": 0o700, "tls/versions/key1": 0o644})
    (tmp_path / "tls/key").symlink_to("versions/key1")
    hosts(f"copy {tmp_path}/tls /opt")
    assert sent == {"tls/key": 0o600, "tls/versions/key1": 0o600}


def test_a_directory_that_is_not_copied_denies_nothing(hosts, sent, tmp_path):
    create(tmp_path, {"home/": 0o700, "home/ca.pem": 0o644})
    hosts(f"copy {tmp_path}/home/ca.pem /opt")
    assert sent == {"ca.pem": 0o644}


@pytest.mark.parametrize(("choice", "mode"), [(0, 0o604), (1, 0o600)])
def test_a_file_that_the_nodes_user_may_need_is_copied_only_after_a_decision(hosts, sent, tmp_path, choice, mode):
    hosts.edit("settings: {}", "user: kafka")
    create(tmp_path, {"conf/": 0o755, "conf/a/": 0o700, "conf/tls/": 0o700, "conf/tls/ca.pem": 0o644})
    message, advice, code = hosts(f"copy {tmp_path}/conf /opt").splitlines()
    assert message.startswith("! conf/tls/ca.pem is readable by all, but its directory is private, so kafka might")
    assert (code, sent) == ("exit 1", {})
    subprocess.run(advice.split(". ")[choice].partition(": ")[2].split(), check=True)
    hosts(f"copy {tmp_path}/conf /opt")
    assert sent == {"conf/tls/ca.pem": mode}
