"""Installs etcd, kube-apiserver, kubectl and the stand-in for the kubelet. They take about 700 MB, and are reused."""

import re
import shutil
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.machines.systems import need_program

DIRECTORY = ROOT / "build" / "kubernetes"
BIN = DIRECTORY / "bin"
PACKAGES = ("etcd=3.4", "kubernetes-client=1.34", "kubernetes-server=1.34")  # another release may change an option
KUBELET = BIN / "kubelet-stand-in"
KUBELET_SOURCE = Path(__file__).with_name("kubelet")
DOWNLOAD_S = 900
# What libcurl and Go say if a server is unavailable. A wrong name, version or checksum is a failure of the test.
UNAVAILABLE = re.compile(
    r"(?i)could(n't| not) (resolve|connect)|failed to connect|timeout was reached|connection (refused|reset)"
    r"|dial tcp|(i/o|handshake) timeout|unexpected EOF|(response|error|code)\W+(429|50[234])\b"
    r"|too many requests|bad gateway|service unavailable|gateway time-?out"
)


def need_downloads() -> None:
    """Skip a part of a campaign if this machine cannot download the programs. Its tests report any other failure."""
    with suppress(pytest.fail.Exception):
        _download_all()


def install() -> None:
    _download_all()
    subprocess.check_call(["go", "-C", KUBELET_SOURCE, "build", "-buildvcs=false", "-o", KUBELET])


def _download_all() -> None:
    if sys.platform != "linux":
        pytest.skip("kube-apiserver runs only on Linux")
    need_program("micromamba")
    need_program("go")
    complete = DIRECTORY / "complete"
    if not complete.exists():
        shutil.rmtree(DIRECTORY, ignore_errors=True)
        with tempfile.TemporaryDirectory(prefix="kcli-mamba-") as cache:
            channel = ["--override-channels", "--channel", "conda-forge"]
            _download("micromamba", "create", "-y", "--root-prefix", cache, "-p", str(DIRECTORY), *channel, *PACKAGES)
        complete.touch()
    _download("go", "-C", str(KUBELET_SOURCE), "mod", "download")


def _download(*command: str) -> None:
    try:
        subprocess.run(command, capture_output=True, text=True, check=True, timeout=DOWNLOAD_S)
    except subprocess.TimeoutExpired:
        pytest.skip(f"{command[0]} has not downloaded its packages within {DOWNLOAD_S} s")
    except subprocess.CalledProcessError as error:
        end = pytest.skip if UNAVAILABLE.search(error.stderr) else pytest.fail
        end(f"{command[0]} cannot download its packages: {' '.join(error.stderr.split())[-300:]}")
