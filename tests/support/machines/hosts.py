"""Simulated hosts in their own network. Each has a name, an address, processes, and a copy of this machine's files.

    with network(["h1", "h2", "h3"], tmp_path) as hosts:
        done = hosts.admin.run("kcli hosts check")
        hosts["h2"].pause()

They are Linux namespaces, which disappear with their first process. Changes to files stay in memory. The hosts see
neither the sources of kcli nor the home directory. `admin` is the machine from which the others are reached by ssh; it
sees the sources. The network is not connected to any other. Without the necessary privileges, tests are skipped.

As on cloud machines, a host's own host name (box-h1) is not the name that others use (h1), and only that host resolves
it. The first host resolves it to 127.0.1.1, as Debian does.
"""

import contextlib
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.waiting import until

TOP = f"/{ROOT.parts[1]}"  # the top directory that contains the sources
SSHD = "/usr/sbin/sshd"
NETWORK = "10.231.7"
SECONDS = 110.0
SOON_S = 20.0

# Runs in the namespaces of a new host as its first process. $1: directory; $2: name; $3: the command that replaces it
BEGIN = f"""
set -e
mount --make-rprivate /
mount -t tmpfs -o size=4g tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
cd "$1/root"
mount -t proc proc proc
mount --rbind /dev dev
mount --rbind {shlex.quote(TOP)} ./{shlex.quote(TOP)}
mount -t tmpfs -o mode=0700 tmpfs root
mount -t tmpfs tmpfs run
mount -t tmpfs -o mode=1777 tmpfs tmp
mkdir -m 700 root/.ssh run/sshd
hostname "box-$2"
ip link set lo up
exec chroot . sh -c "$3"
"""
AS_HOST = f"""
mount -t tmpfs tmpfs {shlex.quote(TOP)}
until [ -e /root/.ssh/authorized_keys ]; do sleep 0.02; done
ssh-keygen -q -t ed25519 -N '' -f /run/hostkey
exec {SSHD} -D -e -f /dev/null -h /run/hostkey -o UsePAM=no -o PermitRootLogin=prohibit-password 2>/run/sshd.log
"""
AS_ADMIN = "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; exec sleep infinity"


class Host:
    """A simulated host. Commands run as root."""

    def __init__(self, name: str, address: str, directory: Path, becomes: str) -> None:
        self.name, self.address = name, address
        directory.mkdir()
        flags = ["--mount", "--uts", "--net", "--pid", "--ipc", "--fork", "--kill-child"]
        begin = ["unshare", *flags, "sh", "-c", BEGIN, "sh", str(directory), name, becomes]
        self._process = subprocess.Popen(begin, stdin=subprocess.DEVNULL)

    @property
    def pid(self) -> int:
        """The PID of the host's first process, as seen from this machine."""
        return int(until(lambda: _children(self._process.pid), SOON_S, f"{self.name} to begin")[0])

    def popen(self, script: str, **rest: object) -> subprocess.Popen[str]:
        """Start a shell script on the host. On `admin`, `kcli` runs from the sources."""
        environment = {
            "PATH": f"{Path(sys.executable).parent}:/usr/sbin:/usr/bin:/sbin:/bin",
            "PYTHONPATH": f"{ROOT}:{ROOT / 'server'}",
            "HOME": "/root",
        }
        enter = ["nsenter", "-t", str(self.pid), "-m", "-u", "-n", "-p", "-i", "-r", "-w", "sh", "-c", script]
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return subprocess.Popen(enter, env=environment, text=True, **(pipes | rest))

    def run(self, script: str, stdin: str | None = None) -> subprocess.CompletedProcess[str]:
        process = self.popen(script, **({} if stdin is None else {"stdin": subprocess.PIPE}))
        try:
            out, err = process.communicate(stdin, timeout=SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            raise
        return subprocess.CompletedProcess(script, process.returncode, out, err)

    def sh(self, script: str, stdin: str | None = None) -> str:
        """Run a script that must succeed; return its output."""
        result = self.run(script, stdin)
        assert result.returncode == 0, f"{self.name}: {script}\n{result.stdout}{result.stderr}"
        return result.stdout

    @staticmethod
    def interrupt(process: subprocess.Popen[str]) -> None:
        """Send Ctrl-C to a command that `popen` has started with `exec`."""
        os.kill(int(_children(process.pid)[0]), signal.SIGINT)

    def interrupted(self, line: str, when: Callable[[], object]) -> str:
        """Run a command, and send Ctrl-C as soon as a condition is true. Return its standard error."""
        process = self.popen(f"exec {line}")
        until(lambda: process.poll() is not None or when(), SECONDS, f"{line} to come so far")
        assert process.poll() is None, f"{line} has ended before: {process.communicate()}"
        self.interrupt(process)
        err = process.communicate(timeout=SECONDS)[1]
        assert process.returncode in (130, -signal.SIGINT), err  # the latter before Python handles signals
        return err

    def pause(self) -> None:
        """Freeze the host: its ssh server accepts connections, but sends nothing."""
        os.kill(self.pid, signal.SIGSTOP)

    def resume(self) -> None:
        os.kill(self.pid, signal.SIGCONT)

    def end(self) -> None:
        """Kill all of the host's processes."""
        self._process.kill()
        self._process.wait()


class Network(dict[str, Host]):
    """The hosts by name, without `admin`."""

    admin: Host


@contextlib.contextmanager
def network(names: Sequence[str], directory: Path) -> Iterator[Network]:
    """Start hosts that know one another by name, and that `admin` can reach by ssh."""
    need_privileges()
    hosts = Network()
    hosts.admin = Host("admin", f"{NETWORK}.1", directory / "admin", AS_ADMIN)
    try:
        for index, name in enumerate(names):
            hosts[name] = Host(name, f"{NETWORK}.{index + 11}", directory / name, AS_HOST)
        _connect(hosts)
        yield hosts
    finally:
        for host in (*hosts.values(), hosts.admin):
            host.end()


def _connect(hosts: Network) -> None:
    admin = hosts.admin
    key = until(lambda: admin.run("cat /root/.ssh/id_ed25519.pub").stdout, SOON_S, "the key of admin")
    addresses = "".join(f"{host.address} {host.name}\n" for host in (admin, *hosts.values()))
    names = f"127.0.0.1 localhost\n{addresses}"
    admin.sh(f"ip link add lan type bridge; ip addr add {admin.address}/24 dev lan; ip link set lan up")
    admin.sh("cat > /etc/hosts", names)
    for index, host in enumerate(hosts.values()):
        until(lambda host=host: host.run("test -d /root/.ssh").returncode == 0, SOON_S, f"{host.name} to start")
        port = f"to-{host.name}"
        subprocess.run(
            [*_within(admin), "ip", "link", "add", port, "type", "veth", "peer", "eth0", "netns", str(host.pid)],
            check=True,
        )
        admin.sh(f"ip link set {port} master lan; ip link set {port} up")
        host.sh(f"ip addr add {host.address}/24 dev eth0; ip link set eth0 up")
        own_name = f"{host.address if index else '127.0.1.1'} box-{host.name}\n"
        host.sh("cat > /etc/hosts", own_name + names)  # a reverse lookup finds the first line
        host.sh("umask 077; cat > /root/.ssh/new; mv /root/.ssh/new /root/.ssh/authorized_keys", key)
    for host in hosts.values():
        scan = f"ssh-keyscan -t ed25519 {host.name} 2>/dev/null"
        admin.sh("cat >> /root/.ssh/known_hosts", until(lambda scan=scan: admin.run(scan).stdout, SOON_S, scan))


def _within(host: Host) -> list[str]:
    """Return a command prefix that runs in a host's network namespace, but in this machine's PID namespace."""
    return ["nsenter", "-t", str(host.pid), "-n"]


def need_privileges() -> None:
    """Skip the test if this machine cannot simulate hosts."""
    if TOP[1:] in {"tmp", "usr", "var", "run", "root"}:
        pytest.skip(f"simulated hosts have their own {TOP}, so the sources must not be there")
    need_namespaces()


def need_namespaces() -> None:
    """Skip the test if this machine cannot run an ssh server in a network namespace."""
    if os.getuid() != 0 or not sys.platform.startswith("linux"):
        pytest.skip("simulated hosts need root on Linux")
    if not os.path.exists(SSHD):
        pytest.skip(f"simulated hosts need {SSHD}: apt-get install openssh-server")
    try:
        subprocess.run(["unshare", "--mount", "--net", "ip", "link"], capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"namespaces do not work: {error}")


def _children(pid: int) -> list[str]:
    return Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
