"""Installs etcd, kube-apiserver, kubectl and the stand-in for the kubelet. They take about 700 MB, and are reused."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.machines.systems import need_program

DIRECTORY = ROOT / "build" / "kubernetes"
BIN = DIRECTORY / "bin"
PACKAGES = ("etcd", "kubernetes-client", "kubernetes-server")
KUBELET = BIN / "kubelet-stand-in"
KUBELET_SOURCE = Path(__file__).with_name("kubelet")


def need_installers() -> None:
    """Skip the test if this machine cannot install the programs."""
    if sys.platform != "linux":
        pytest.skip("kube-apiserver runs only on Linux")
    need_program("micromamba")
    need_program("go")


def install() -> None:
    """Skip the test if a download fails."""
    need_installers()
    complete = DIRECTORY / "complete"
    if not complete.exists():
        shutil.rmtree(DIRECTORY, ignore_errors=True)
        with tempfile.TemporaryDirectory(prefix="kcli-mamba-") as cache:
            channel = ["--override-channels", "--channel", "conda-forge"]
            _download("micromamba", "create", "-qy", "--root-prefix", cache, "-p", str(DIRECTORY), *channel, *PACKAGES)
        complete.touch()
    _download("go", "-C", str(KUBELET_SOURCE), "mod", "download")
    subprocess.check_call(["go", "-C", KUBELET_SOURCE, "build", "-buildvcs=false", "-o", KUBELET])


def _download(*command: str) -> None:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        pytest.skip(f"{command[0]} cannot download its packages: {' '.join(result.stderr.split())[-300:]}")
