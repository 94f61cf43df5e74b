"""Builds the image of the Dockerfile without a container engine, and runs its containers as namespaces.

    with engine(tmp_path) as docker:
        docker.build(ROOT)
        kafka = docker.run("kafka", {"KAFKA_NUM_PARTITIONS": "3"})
        until(lambda: "Kafka Server started" in kafka.log, 60, "the node")

Each Dockerfile instruction is executed in a root directory. This machine's root file system stands in for the base
image, with only the programs of Debian's slim image, and its Python where python:3 has it. Containers reach each other
by name over an isolated bridge, and leave nothing behind when their first processes end. Without the necessary
privileges, the test is skipped.
"""

import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.waiting import until

NETWORK = "10.231.8"
SECONDS, BUILD_SECONDS = 110.0, 600.0
FIRST_PORT = 20000  # first automatically assigned published port, below the ephemeral range
ALL_NAMESPACES = ["-m", "-u", "-n", "-p", "-i", "-r", "-w"]  # as nsenter names them
SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
NO_INDEX = re.compile(
    r"No matching distribution|Could not find a version|Connection|Temporary failure|Unable to locate"
)

# $1: the engine's directory, which is kept in memory.
ENGINE = """
set -e
mount --make-rprivate /
mount -t tmpfs -o size=6g,mode=755 tmpfs "$1"
cat /etc/hosts > "$1/hosts"; mount --bind "$1/hosts" /etc/hosts
mount -t tmpfs tmpfs /run; mkdir /run/netns
ip link set lo up
ip link add lan type bridge; ip addr add "$2/24" dev lan; ip link set lan up
echo ready
exec sleep infinity
"""
# The packages with programs that python:3-slim and the Dockerfile have, apart from those that Debian requires.
SLIM_PACKAGES = "adduser|apt$|binutils|ca-certificates$|cpp|gcc|gpgv|netcat-openbsd|openssl|python3|sqv"
# $1: a new stage's directory; $2: the interpreter; $3: SLIM_PACKAGES.
# The script removes files that the base image does not have.
STAGE = """
mkdir "$1" "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
cd "$1/root"
mount -t proc proc proc; mount --rbind /dev dev
cat /etc/resolv.conf > etc/resolv.conf; cat /etc/hosts > etc/hosts
rm -rf opt/kcli opt/kafka etc/kafka etc/confluent usr/local/bin/* usr/bin/java
dpkg-query -Wf '${Priority} ${binary:Package}\n' | grep -vE "^required | ($3)" | cut -d' ' -f2 | xargs dpkg-query -L |
  grep -E '^(/usr)?/s?bin/[^/]+$' | sed 's/^/./' | xargs rm -f
ln -s "$2" usr/local/bin/python
sed -i '/^[^:]*:[^:]*:1000:/d' etc/passwd etc/group
"""
# $1: a new container's directory; $2: its image; $3: its name; $4: the top-level directory that holds the sources; $5:
# its volumes, as NAME:PATH, or DIR:PATH for a bind mount. A volume starts with the image's content at PATH.
CONTAINER = """
set -e
mkdir "$1" "$1/upper" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=$2/upper:/,upperdir=$1/upper,workdir=$1/work" "$1/root"
files=$(dirname "$1"); name=$3; sources=$4; volumes=$5
cd "$1/root"; shift 5
mount -t proc proc proc; mount --rbind /dev dev; mount --bind "$files/hosts" etc/hosts
for each in tmp "$sources"; do mount -t tmpfs -o mode=1777 tmpfs "$each"; done
for each in $volumes; do
  of=${each%%:*}; at=".${each#*:}"
  case $of in
    /*) ;;
    *) of="$files/volume-$of"; [ -e "$of" ] || { mkdir -p "$(dirname "$of")"; cp -a "$at" "$of"; } ;;
  esac
  mount --bind "$of" "$at"
done
hostname "$name"
exec chroot . "$@"
"""
# Forwards TCP connections. Arguments: local port, target host, target port.
PUBLISH = """
import asyncio, sys

async def pass_on(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
        await writer.drain()
    writer.close()

async def connected(reader, writer):
    there = await asyncio.open_connection(sys.argv[2], int(sys.argv[3]))
    await asyncio.gather(pass_on(reader, there[1]), pass_on(there[0], writer))

async def main():
    server = await asyncio.start_server(connected, "127.0.0.1", int(sys.argv[1]))
    print("ready", flush=True)
    await server.serve_forever()

asyncio.run(main())
"""


class Container:
    """A running container. Its first process is the container's command."""

    def __init__(self, words: Sequence[str], within: Sequence[str], log: Path, health: Sequence[str]) -> None:
        self._within, self._log, self._health = within, log, health
        with log.open("wb") as file:
            self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT)

    @property
    def _children(self) -> Path:
        return Path(f"/proc/{self._process.pid}/task/{self._process.pid}/children")

    @property
    def log(self) -> str:
        """The container's stdout and stderr so far."""
        return self._log.read_text()

    def sh(self, script: str) -> str:
        """Run a script in the container, as docker exec does, and return its output. The script must succeed."""
        result = self._exec(["sh", "-c", script])
        assert result.returncode == 0, f"{script}\n{result.stdout}{result.stderr}\n{self.log}"
        return result.stdout

    def is_healthy(self) -> bool:
        return self._exec(self._health).returncode == 0

    def _exec(self, words: Sequence[str]) -> subprocess.CompletedProcess[str]:
        enter = ["nsenter", "-t", str(self._first()), *ALL_NAMESPACES, *self._within, *words]
        return subprocess.run(enter, capture_output=True, text=True, timeout=SECONDS, check=False)

    def _first(self) -> int:
        """Wait until the container's first process has its own root directory, and return its PID on this machine."""
        pid = int(until(self._children.read_text, SECONDS, "the container"))
        until(lambda: not os.path.samefile(f"/proc/{pid}/root", "/"), SECONDS, "the container's root folder")
        return pid

    def stop(self) -> int:
        """Stop the container as docker stop does; return its exit code."""
        os.kill(self._first(), signal.SIGTERM)
        return self.wait()

    def wait(self) -> int:
        return self._process.wait(SECONDS)

    def end(self) -> None:
        """Kill the first process, and with it all others. `--kill-child` does not reach processes of other users."""
        if self._process.poll() is None:
            for pid in self._children.read_text().split():
                os.kill(int(pid), signal.SIGKILL)
        self._process.kill()
        self._process.wait()


class Engine:
    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._files = directory / "files"
        self._files.mkdir()
        words = ["unshare", "--mount", "--net", "sh", "-c", ENGINE, "sh", str(self._files), f"{NETWORK}.1"]
        self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert self._process.stdout
        assert self._process.stdout.readline()
        self._containers: list[Container] = []
        self._published: dict[tuple[int, str], subprocess.Popen[bytes]] = {}
        self._names: dict[str, str] = {}
        self._stage, self._user, self._command, self._health = "", "root", [""], [""]

    def build(self, sources: Path) -> None:
        """Build the image from the last stage, as Docker does."""
        for word, rest in _instructions((sources / "Dockerfile").read_text()):
            match word:
                case "FROM":
                    self._stage = f"{self._files}/{rest.partition(' AS ')[2] or 'image'}"
                    self._sh(STAGE, self._stage, os.path.realpath(sys.base_prefix + "/bin/python3"), SLIM_PACKAGES)
                case "COPY":
                    self._copy(sources, *shlex.split(rest))
                case "RUN":
                    self._run(rest)
                case "USER":
                    self._user = rest
                case "HEALTHCHECK":
                    self._health = json.loads(rest.partition("CMD ")[2])
                case "CMD":
                    self._command = json.loads(rest)
                case "EXPOSE" | "VOLUME":
                    pass  # every port can be reached, and every directory be mounted
                case _:
                    raise ValueError(f"the Dockerfile has a line that is not followed here: {word}")
        self._sh('umount -R "$1/root"', self._stage)

    def _copy(self, sources: Path, source: str, target: str, of: str | None = None) -> None:
        if source.startswith("--from="):
            assert of is not None
            directory, source, target = f"{self._files}/{source.removeprefix('--from=')}/root", target, of
        else:
            directory = str(sources)
        # For a directory, the contents are copied, not the directory itself.
        script = 'mkdir -p "$3" && tar -C "$1/$2" --exclude-from="$4" -c . | tar -C "$3" --no-same-owner -x'
        self._sh(script, directory, source, f"{self._stage}/root/{target}", str(sources / ".dockerignore"))

    def _run(self, script: str) -> None:
        # Use the machine's network, which can reach the package index.
        enter = ["nsenter", "-t", str(self._process.pid), "-m"]
        within = ["env", f"PATH={SYSTEM_PATH}", "HOME=/root", "chroot", f"{self._stage}/root"]
        words = [*enter, *within, "sh", "-c", script]
        result = subprocess.run(words, capture_output=True, text=True, timeout=BUILD_SECONDS, check=False)
        output = result.stdout + result.stderr
        if result.returncode and NO_INDEX.search(output):
            pytest.skip(f"there is no package index to install from: {output.strip().splitlines()[-1]}")
        assert result.returncode == 0, f"{script}\n{output}"

    def run(
        self, name: str, variables: Mapping[str, str], command: Sequence[str] = (), volumes: Sequence[str] = ()
    ) -> Container:
        """Start a container, as by docker run, in a network where others can resolve its name.

        volumes  NAME:PATH, or DIR:PATH for a bind mount from this machine
        """
        number = str(len(self._containers) + 2)
        self._names[name] = address = f"{NETWORK}.{number}"
        hosts = "\n".join([Path("/etc/hosts").read_text(), *(f"{at} {host}" for host, at in self._names.items())])
        self._sh(
            'ip netns add "$1"; ip link add "to-$1" type veth peer eth0 netns "$1"; ip link set "to-$1" master lan up; '
            'ip -n "$1" addr add "$2/24" dev eth0; ip -n "$1" link set eth0 up; ip -n "$1" link set lo up; '
            'echo "$3" > "$4/hosts"',
            number, address, hosts, str(self._files),
        )  # fmt: skip
        environment = [f"PATH={SYSTEM_PATH}", f"HOME=/home/{self._user}", f"HOSTNAME={name}"]
        environment += [f"{variable}={value}" for variable, value in variables.items()]
        user = ["setpriv", f"--reuid={self._user}", f"--regid={self._user}", "--init-groups"]
        within = [*user, "env", "-i", *environment]
        namespaces = ["--mount", "--uts", "--pid", "--ipc", "--fork", "--kill-child"]
        directory = str(self._files / f"container-{number}")
        begin = ["unshare", *namespaces, "sh", "-c", CONTAINER, "sh", directory, self._stage, name, ROOT.parts[1]]
        words = [f"--net=/run/netns/{number}", *begin, " ".join(volumes), *within, *(command or self._command)]
        log = self._directory / f"{number}.log"
        container = Container([*self._enter(), "nsenter", *words], within, log, self._health)
        self._containers.append(container)
        return container

    def publish(self, name: str, target: int, port: int | None = None) -> int:
        """Forward a port of the machine to a container, as docker run -p does; return the port."""
        port = port or FIRST_PORT + len(self._published)
        if (port, name) not in self._published:
            words = [*self._enter(), sys.executable, "-c", PUBLISH, str(port), name, str(target)]
            process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
            self._published[port, name] = process
            assert process.stdout
            assert process.stdout.readline()
        return port

    def sh(self, script: str) -> str:
        """Run a script on this machine, with the checkout's `kcli` on the PATH, and return its output."""
        return self._sh(f"export PATH={shlex.quote(os.path.dirname(sys.executable))}:$PATH\n{script}")

    def _enter(self) -> list[str]:
        return ["nsenter", "-t", str(self._process.pid), "-m", "-n"]

    def _sh(self, script: str, *arguments: str) -> str:
        words = [*self._enter(), "sh", "-e", "-c", script, "sh", *arguments]
        result = subprocess.run(words, capture_output=True, text=True, timeout=SECONDS, check=False)
        assert result.returncode == 0, f"{script}\n{result.stdout}{result.stderr}"
        return result.stdout

    def end(self) -> None:
        for container in self._containers:
            container.end()
        for process in (*self._published.values(), self._process):
            process.kill()
            process.communicate()


@contextlib.contextmanager
def engine(directory: Path) -> Iterator[Engine]:
    need_privileges()
    engine = Engine(directory)
    try:
        yield engine
    finally:
        engine.end()


def need_privileges() -> None:
    """Skip the test if containers cannot be created."""
    if os.getuid() != 0 or not sys.platform.startswith("linux"):
        pytest.skip("containers are namespaces with mounts: that takes root, on Linux")
    try:
        subprocess.run(["unshare", "--mount", "--net", "ip", "link"], capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"no namespaces here: {error}")


def _instructions(text: str) -> Iterator[tuple[str, str]]:
    lines = "\n".join(line for line in text.splitlines() if not line.startswith("#")).replace("\\\n", " ")
    for line in filter(None, map(str.strip, lines.splitlines())):
        word, _, rest = line.partition(" ")
        yield word, rest.strip()
