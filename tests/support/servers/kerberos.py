"""A Kerberos realm on the loopback interface, if MIT's krb5kdc is installed: a KDC, and keytabs for its principals."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.waiting import free_port, until

REALM = "TESTS"
CONF = """\
[libdefaults]
    default_realm = {realm}
    dns_lookup_kdc = false
    dns_canonicalize_hostname = false
    rdns = false
    udp_preference_limit = 1
[realms]
    {realm} = {{
        kdc = 127.0.0.1:{port}
    }}
"""
KDC_CONF = """\
[kdcdefaults]
    kdc_listen = ""
    kdc_tcp_listen = 127.0.0.1:{port}
[realms]
    {realm} = {{
        database_name = {folder}/principal
        key_stash_file = {folder}/stash
        acl_file = {folder}/acl
    }}
"""


class Missing(Exception):
    """Kerberos is not installed completely; the message says what is missing."""


class Realm:
    def __init__(self, directory: Path) -> None:
        self.directory, self.port = directory, free_port()
        self.conf, kdc_conf = directory / "krb5.conf", directory / "kdc.conf"
        values = {"realm": REALM, "port": self.port, "folder": directory}
        self.conf.write_text(CONF.format(**values))
        kdc_conf.write_text(KDC_CONF.format(**values))
        self.environment = {"KRB5_CONFIG": str(self.conf), "KRB5_KDC_PROFILE": str(kdc_conf)}

    def run(self, *line: str) -> None:
        subprocess.run(
            [program(line[0]), *line[1:]],
            env=os.environ | self.environment,
            check=True,
            capture_output=True,
            timeout=60,
        )

    def key_of(self, principal: str) -> Path:
        """Create a principal; return the file with its key."""
        path = self.directory / f"{principal.replace('/', '-')}.keytab"
        self.run("kadmin.local", "-r", REALM, "-q", f"addprinc -randkey {principal}")
        self.run("kadmin.local", "-r", REALM, "-q", f"ktadd -k {path} {principal}")
        return path


def program(name: str) -> str:
    path = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin:/sbin")
    if path is None:
        raise Missing(f"{name} is not installed")
    return path


@contextmanager
def realm(directory: Path) -> Iterator[Realm]:
    """Create a realm and run its KDC while the context is active. Raises Missing."""
    program("krb5kdc")
    program("kadmin.local")
    realm = Realm(directory)
    realm.run("kdb5_util", "create", "-s", "-r", REALM, "-P", "master")
    process = subprocess.Popen(
        [program("krb5kdc"), "-n", "-r", REALM],
        env=os.environ | realm.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
    )  # fmt: skip
    try:
        until(lambda: _is_listening(realm.port), 30, "the KDC to listen")
        yield realm
    finally:
        process.terminate()
        process.wait(10)


def _is_listening(port: int) -> bool:
    import socket

    try:
        socket.create_connection(("127.0.0.1", port), 1).close()
    except OSError:
        return False
    return True
