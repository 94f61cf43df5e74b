"""Compile the kernels of kcli's broker on this host, unless they came compiled. See `kcli_protocol.kernels`."""

import glob
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
from importlib.machinery import EXTENSION_SUFFIXES

from kcli.hosts.ssh.remote.files import locked, read_text
from kcli.hosts.ssh.remote.messages import Request, Response

# The program and its Python, as `kcli.hosts.plan.host_files` writes them.
LAUNCHER = re.compile(r"^export PYTHONPATH=(.+)\nexec (.+) -P -m kcli ", re.MULTILINE)


def compile_kernels(request: Request) -> Response:
    """Compile the missing kernels of the program that the script `launcher` runs.

    The response's `problem` says why they stay interpreted, or is None.

    options  for the compiler
    """
    match = LAUNCHER.search(read_text(request["launcher"]) or "")
    if match is None:
        return {"problem": None}
    program, python = shlex.split(f"{match[1]} {match[2]}")
    if os.path.realpath(python) != os.path.realpath(sys.executable):  # it was installed with an earlier Python
        return {"problem": None}
    records = f"{glob.escape(program)}/kcli_protocol/records"
    sources = glob.glob(f"{records}/compiled/*/*.c")
    if not sources and glob.glob(f"{records}/*.pxd"):  # releases before 3.0.0 have no kernels
        return {"problem": "its kcli came from a checkout in which a kernel was edited, and make had not run"}
    with locked(request["home"]):
        for source in sources:
            target = source.removesuffix(".c") + EXTENSION_SUFFIXES[0]
            if not os.path.exists(target) and (problem := _compile(source, target, request["options"])):
                return {"problem": problem}
    return {"problem": None}


def _compile(source: str, target: str, options: list[str]) -> str | None:
    """Compile a C file to an extension module. Return why that has failed, or None."""
    compiler = shutil.which("cc") or shutil.which("gcc") or shutil.which("clang")
    headers = sysconfig.get_path("include")
    if compiler is None:
        return "there is no C compiler"
    if not os.path.exists(os.path.join(headers, "Python.h")):
        return f"there is no Python.h in {headers}"
    part = f"{target}.part"
    command = [compiler, "-shared", "-fPIC", "-fwrapv", "-DNDEBUG", *options, "-I", headers, source, "-o", part]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if result.returncode:
        errors = [line for line in result.stderr.splitlines() if "error" in line]
        return errors[0] if errors else f"{compiler} exited with {result.returncode}"
    os.chmod(part, 0o755)  # whatever the umask is, the nodes' user can load it
    os.replace(part, target)
    return None
