"""kcli hosts check and up, over ssh: problems are found before anything is changed."""

import re
import sysconfig

from tests.support.machines.hosts import Network
from tests.support.waiting import until


def test_hosts_check_and_hosts_up_dry_run_change_nothing(hosts: Network) -> None:
    out = hosts.admin.sh("kcli hosts check")
    assert re.fullmatch(r"(h\d  ok     Python 3\.\d+\.\d+, user root, daemon, [\d.]+ GB free.*\n){3}", out)
    planned = hosts.admin.sh("kcli hosts up --dry-run")
    assert planned.count("format /var/lib/kafka/data") == 3
    assert hosts["h1"].run("ls /var/lib/kafka").returncode != 0


def test_hosts_up_without_a_terminal_requires_yes(hosts: Network) -> None:
    result = hosts.admin.run("kcli hosts up")
    assert result.returncode == 1
    assert result.stderr.endswith("Nothing was changed. To confirm, add --yes.\n")


def test_hosts_check_reports_a_name_that_resolves_to_another_host(hosts: Network) -> None:
    hosts["h1"].sh(f"cp /etc/hosts /tmp/names; sed -i 's/.* h2$/{hosts['h3'].address} h2/' /etc/hosts")
    try:
        result = hosts.admin.run("kcli hosts check")
        assert "\n    - the name h2 resolves to h3\n" in result.stdout
        assert result.returncode == 1
        rejected = hosts.admin.run("kcli hosts up --yes")
        assert rejected.stderr.startswith("h1: the name h2 resolves to h3\nNothing has been changed.")
    finally:
        hosts["h1"].sh("cp /tmp/names /etc/hosts")


def test_hosts_check_reports_occupied_and_unreachable_ports(hosts: Network) -> None:
    listener = hosts["h2"].popen("exec python3 -c 'import socket; s=socket.create_server((\"\", 9092)); s.accept()'")
    until(lambda: "LISTEN" in hosts["h2"].sh("ss -ltn | grep :9092 || true"), 20, "a listener")
    hosts["h3"].sh("ip route add blackhole 10.231.7.11/32")  # responses to h1 are dropped
    try:
        out = hosts.admin.run("kcli hosts check").stdout
        assert "    - port 9092 is used by another program\n" in out
        assert "    - it cannot connect to h3:9093: no answer\n" in out
    finally:
        hosts["h3"].sh("ip route del blackhole 10.231.7.11/32")
        listener.kill()
        listener.communicate()


def test_hosts_check_reports_unknown_hosts_and_missing_ssh_keys(hosts: Network) -> None:
    admin = hosts.admin
    admin.sh("kcli hosts init h1 h2 h9 > other.yaml")
    hosts["h2"].sh("mv /root/.ssh/authorized_keys /root/.ssh/hidden_keys")
    try:
        result = admin.run("kcli hosts check --file other.yaml")
    finally:
        hosts["h2"].sh("mv /root/.ssh/hidden_keys /root/.ssh/authorized_keys")
    assert result.returncode == 1
    assert re.search(r"^h2  wrong\n    - .*Permission denied.* ssh-copy-id h2$", result.stdout, re.MULTILINE)
    assert re.search(r"^h9  wrong\n    - Could not resolve hostname h9", result.stdout, re.MULTILINE)
    assert "h1  wrong  Python" in result.stdout
    assert "    - it cannot resolve the name h9\n" in result.stdout


def test_hosts_check_reports_full_disks_and_wrong_clocks(hosts: Network) -> None:
    """Only Python on the host sees the wrong time; the clock itself does not change."""
    hosts["h1"].sh("mkdir -p /var/lib/kafka/data; mount -t tmpfs -o size=100m tmpfs /var/lib/kafka/data")
    wrong_time = "import time\nnow = time.time_ns\ntime.time_ns = lambda: now() - 90_000_000_000\n"
    library = sysconfig.get_path("stdlib")  # kcli prefers the same Python on the hosts
    hosts["h2"].sh(f"cat > {library}/sitecustomize.py", wrong_time)
    try:
        out = hosts.admin.run("kcli hosts check").stdout
        assert "    - /var/lib/kafka/data has 104.9 MB left, and a new node needs 268.4 MB\n" in out
        assert re.search(
            r"^h2  wrong .*\n    - its clock is [89]\d.\d s behind most others': set it", out, re.MULTILINE
        )
    finally:
        hosts["h1"].sh("umount /var/lib/kafka/data; rm -r /var/lib/kafka")
        hosts["h2"].sh(f"rm {library}/sitecustomize.py")


def test_hosts_up_resumes_after_a_full_disk(hosts: Network) -> None:
    """The disk gets full while the program is copied."""
    h3 = hosts["h3"]
    h3.sh("mkdir -p /var/lib/kafka/program /big; mount -t tmpfs -o size=5m tmpfs /var/lib/kafka/program")
    try:
        result = hosts.admin.run("kcli hosts up --yes")
        assert re.search(
            r"^h3: .*no space left on the disk that is mounted at /var/lib/kafka/program$", result.stderr, re.MULTILINE
        )
        assert result.stderr.endswith("\nTo resume, repeat the command.\n")
        assert h3.run("pgrep -f [k]cli_server").returncode == 1
    finally:
        h3.sh("umount /var/lib/kafka/program")
    hosts.admin.sh("kcli hosts up --yes")


def test_hosts_up_changes_no_host_while_one_is_unreachable(hosts: Network) -> None:
    hosts["h3"].end()
    result = hosts.admin.run("kcli hosts up --yes")
    assert re.match(r"h3: .*(timed out|No route to host)", result.stderr)
    assert "Nothing has been changed. Correct " in result.stderr
    assert hosts.admin.run("kcli hosts restart --rolling").stderr.endswith("while a host is unreachable.\n")
    assert re.search(r"^h1 +1\*? .* running ", hosts.admin.run("kcli hosts status").stdout, re.MULTILINE)
