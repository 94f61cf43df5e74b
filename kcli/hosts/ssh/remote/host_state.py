"""The state of this host: its system, disks, files and running nodes."""

import getpass
import glob
import os
import platform
import pwd
import re
import shutil
import socket
import sys
import sysconfig
import time
from typing import Any

from kcli.hosts.ssh.remote import processes
from kcli.hosts.ssh.remote.cluster_home import former_home
from kcli.hosts.ssh.remote.files import read_text
from kcli.hosts.ssh.remote.messages import Request, Response

IGNORED = frozenset({"lost+found"})  # on an empty disk
METADATA = "__cluster_metadata-0"


def describe(request: Request) -> Response:
    """Return the state of this host: its system, disks, files and running nodes. Fields of the request:

    files, directories  the paths to report
    names               the other hosts' names, to resolve
    cluster             the id of the cluster
    user                the user for the nodes, or None
    formatted           the name of the file that lists the formatted directories and their ids
    """
    home = request["home"]
    programs = os.path.join(home, "program")
    program_names = sorted(os.listdir(programs)) if os.path.isdir(programs) else []
    previous = former_home(request["cluster"])
    lists = [
        read_text(os.path.join(directory, request["formatted"])) or "" for directory in (home, previous) if directory
    ]
    recorded = {line.partition("\t")[0] for text in lists for line in text.splitlines()}
    return {
        "user": getpass.getuser(),
        "root": os.geteuid() == 0,
        "systemd": os.path.isdir("/run/systemd/system"),
        "python": platform.python_version(),
        "interpreter": sys.executable,
        "platform": own_platform(),
        "now_ms": time.time_ns() // 1_000_000,
        "writable": _is_writable(home),
        "free_bytes": shutil.disk_usage(_nearest_existing(home)).free,
        "files": {path: read_text(path) for path in request["files"]},
        "modes": {path: os.stat(path).st_mode & 0o777 for path in request["files"] if os.path.exists(path)},
        "programs": program_names,
        "other_pythons": _other_pythons(programs, program_names),
        "java": shutil.which("java") is not None or "JAVA_HOME" in os.environ,
        "directories": {path: _describe_directory(path) for path in request["directories"]},
        "former_home": previous,
        "former_directories": {
            path: _describe_directory(path) for path in sorted(recorded - {*request["directories"]})
        },
        "names": {name: _addresses(name) for name in request["names"]},
        "has_user": request["user"] is None or _user_exists(request["user"]),
        "servers": processes.servers(home),
        "has_keeper": processes.keeper(home) is not None,
    }


def own_platform() -> str:
    """Return this host's platform tag for compiled packages, such as cpython-314-linux-x86_64-glibc-2.36."""
    libc, version = platform.libc_ver()
    return f"{sys.implementation.cache_tag}-{sysconfig.get_platform()}-{libc or 'musl'}-{version or '1.2'}"


def _other_pythons(programs: str, names: list[str]) -> dict[str, tuple[str, str | None]]:
    """Find the programs whose packages are compiled for another Python than this one, and look for that Python."""
    pythons = {}
    for name in names:
        modules = glob.glob("*/*.cpython-3*.so", root_dir=os.path.join(programs, name))
        match = re.search(r"\.cpython-3(\d+)", " ".join(modules))
        if match and int(match[1]) != sys.version_info.minor:
            command = f"python3.{match[1]}"
            pythons[name] = (command, _find_python(command))
    return pythons


def _find_python(command: str) -> str | None:
    """Find a Python such as python3.11, which may be on the PATH only as a link with the name python3."""
    if path := shutil.which(command):
        return path
    link = shutil.which("python3")
    if link and os.path.basename(target := os.path.realpath(link)) == command:
        return target
    return None


def _user_exists(user: str) -> bool:
    try:
        return pwd.getpwnam(user) is not None
    except KeyError:
        return False


def _nearest_existing(path: str) -> str:
    """Return `path` if it exists, otherwise its nearest existing ancestor."""
    while not os.path.exists(path):
        path = os.path.dirname(path)
    return path


def _is_writable(path: str) -> bool:
    directory = _nearest_existing(path)
    return os.path.isdir(directory) and os.access(directory, os.W_OK | os.X_OK)


def _describe_directory(path: str) -> dict[str, Any]:
    """Describe a data directory: its contents, whether it is writable, and its disk space."""
    disk = shutil.disk_usage(_nearest_existing(path))
    state = {"free_bytes": disk.free, "total_bytes": disk.total, "writable": _is_writable(path), "meta": None}
    if not os.path.lexists(path):
        return state | {"holds": "missing"}
    if not os.path.isdir(path):
        return state | {"holds": "file"}
    names = set(os.listdir(path)) - IGNORED
    if (meta := read_text(os.path.join(path, "meta.properties"))) is None:
        return state | {"holds": "files" if names else "nothing"}
    pairs = (line.partition("=") for line in meta.splitlines() if "=" in line and not line.startswith("#"))
    return state | {
        "holds": "node",
        "meta": {name.strip(): value.strip() for name, _, value in pairs},
        "partitions": sum(_is_partition(name) for name in names - {METADATA}),
        "metadata": os.path.exists(os.path.join(path, METADATA, "quorum-state")),
    }


def _is_partition(name: str) -> bool:
    """Return whether a directory name has a partition's TOPIC-NUMBER form. Deleted partitions have another suffix."""
    topic, dash, number = name.rpartition("-")
    return bool(topic and dash) and number.isdigit()


def _addresses(name: str) -> list[str]:
    """The addresses of a host name; empty if it does not resolve."""
    try:
        return sorted({str(result[4][0]) for result in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)})
    except OSError:
        return []
