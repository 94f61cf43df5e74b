"""A monitor on an address other than the loopback, in a network namespace without a way out."""

import subprocess
import sys

import pytest

from kcli.cluster import certificate_authority
from kcli.monitor.passwords import hash_password
from tests.support import ROOT
from tests.support.machines.systems import linux_only

ADDRESS = "192.0.2.1"
NAMESPACE = ("unshare", "-rn", "sh", "-c", f'ip link set lo up && ip address add {ADDRESS} dev lo && exec "$@"', "sh")
VISITS = """
import base64, ssl, sys, urllib.request
from pathlib import Path
from tests.support.running.monitor_page import running_monitor

def status(url, password):
    headers = {"authorization": "Basic " + base64.b64encode(b"ann:" + password).decode()}
    context = ssl.create_default_context(cafile="trust.pem")
    try:
        return urllib.request.urlopen(urllib.request.Request(url, headers=headers), context=context).status
    except OSError as error:
        return getattr(error, "code", "no response")

with running_monitor(Path.cwd(), *sys.argv[1:]) as url:
    print(status(url, b"look"), status(url, b"guess"), status(url + "metrics", b""), status("http" + url[5:], b"look"))
"""


@pytest.mark.long
@linux_only("only Linux has network namespaces")
def test_a_public_monitor_requires_tls_and_a_password(tmp_path):
    def run(*words):
        environment = {"PYTHONPATH": str(ROOT), "HOME": str(tmp_path), "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        return subprocess.run(
            [*NAMESPACE, *words], cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=120
        )

    if run("true").returncode:
        pytest.skip("no network namespaces here")
    authority = certificate_authority.create("tests")
    (tmp_path / "trust.pem").write_text(authority.certificate)
    (tmp_path / "tls.pem").write_text(certificate_authority.issue(authority, "monitor", [ADDRESS]))
    (tmp_path / "passwords").write_text(hash_password("look"))
    password = ("--password-file", "passwords")
    tls = ("--tls-certificate", "tls.pem", "--tls-key", "tls.pem")
    for options in (password, tls):
        refusal = run(sys.executable, "-m", "kcli", "monitor", "--host", ADDRESS, *options)
        assert (refusal.returncode, "requires a password and TLS" in refusal.stderr) == (1, True)
    visits = run(sys.executable, "-c", VISITS, "--host", ADDRESS, *password, *tls)
    assert visits.stdout == "200 401 401 no response\n", visits.stderr
