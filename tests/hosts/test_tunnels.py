"""A secured cluster behind a bastion, reached through OpenSSH.

The laptop and the bastion are network namespaces that are connected only to each other. They share this machine's
files. The brokers listen on the bastion's loopback, and advertise a name that only the bastion resolves.
"""

import json
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.machines.hosts import NETWORK, SECONDS, SSHD, need_namespaces
from tests.support.waiting import until

pytestmark = pytest.mark.timeout(400)

CLUSTER = "-b kafka.test:9092 --command-config cluster/admin.properties"
# The options of ssh, and those of kcli.
TUNNELS = {
    "dynamic": ("-D 1080", "--proxy socks5://localhost:1080"),
    "local": (
        "-L 1081:kafka.test:9093 -L 1080:kafka.test:9092",
        "--connect-to kafka.test:9092=localhost:1080 --connect-to kafka.test:9093=localhost:1081",
    ),
}


class Machine:
    def __init__(self, pid, directory):
        self.pid = pid
        self.directory = directory

    def popen(self, script, **streams):
        environment = os.environ | {"PATH": f"{Path(sys.executable).parent}:/usr/sbin:{os.environ['PATH']}"}
        enter = ["nsenter", "-t", str(self.pid), "-m", "-n", "-p", "sh", "-ec", f"cd {self.directory}; {script}"]
        return subprocess.Popen(enter, env=environment, text=True, **streams)

    def sh(self, script):
        process = self.popen(script, stdout=subprocess.PIPE)
        output = process.communicate(timeout=SECONDS)[0]
        assert process.returncode == 0, f"{script}\n{output}"
        return output


@contextmanager
def machine(directory):
    """Start namespaces. All their processes end with them."""
    flags = ["--net", "--pid", "--mount-proc", "--fork", "--kill-child"]
    script = "mount -t tmpfs tmpfs /run; echo ready; sleep infinity & wait"
    with subprocess.Popen(["unshare", *flags, "sh", "-ec", script], stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline() == b"ready\n"
            yield Machine(int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()), directory)
        finally:
            process.kill()


@pytest.fixture(scope="module")
def machines(tmp_path_factory):
    need_namespaces()
    directory = tmp_path_factory.mktemp("tunnels")
    with machine(directory) as laptop, machine(directory) as bastion:
        link = f"nsenter -t {laptop.pid} -n ip link add eth0 type veth peer eth0 netns {bastion.pid}"
        subprocess.run(link.split(), check=True)
        for number, side in enumerate((laptop, bastion), 1):
            side.sh(f"ip link set lo up; ip addr add {NETWORK}.{number}/24 dev eth0; ip link set eth0 up")
        bastion.sh(f"""
            echo 127.0.0.1 localhost kafka.test > hosts; mount --bind hosts /etc/hosts
            ssh-keygen -q -t ed25519 -N '' -f key; echo "{NETWORK}.2 $(cat key.pub)" > known_hosts
            mkdir /run/sshd
            {SSHD} -f /dev/null -h $PWD/key -o AuthorizedKeysFile=$PWD/key.pub -o StrictModes=no
            kcli cluster up --dir cluster --brokers 2 --secure --advertised-host kafka.test
        """)
        yield laptop, bastion


@contextmanager
def tunnel(laptop, forwards):
    """Run ssh, and kill it at the end."""
    ssh = f"ssh -N -F none -i key -o IdentityAgent=none -o UserKnownHostsFile=known_hosts {forwards} {NETWORK}.2"
    with laptop.popen(f"echo $$ > ssh.pid; exec {ssh}"):
        try:
            until(lambda: laptop.sh("ss -Hltn sport = 1080"), SECONDS, "the tunnel")
            yield
        finally:
            laptop.sh("kill -KILL $(cat ssh.pid)")


def test_the_laptop_needs_a_tunnel(machines):
    assert "unknown host" in machines[0].sh(f"! kcli topics list {CLUSTER} 2>&1")


@pytest.mark.parametrize("kind", TUNNELS)
def test_produce_neither_loses_nor_duplicates_records_if_the_tunnel_dies(machines, kind):
    laptop, bastion = machines
    forwards, route = TUNNELS[kind]
    lines = [f"{number:06}\n" for number in range(200_000)]
    log = laptop.directory / f"{kind}.log"
    bastion.sh(f"kcli topics create {kind} --replica-assignment 0:1,1:0 {CLUSTER}")
    with tunnel(laptop, forwards):
        producer = laptop.popen(f"kcli produce {kind} {CLUSTER} {route} 2> {log}", stdin=subprocess.PIPE)
        producer.stdin.writelines(lines[:100_000])
        producer.stdin.flush()
        bastion.sh(f"kcli consume {kind} --from-beginning --max 1 {CLUSTER}")
        producer.stdin.writelines(lines[100_000:198_000])  # these are on their way when the tunnel dies
    producer.stdin.writelines(lines[198_000:])
    producer.stdin.close()
    until(lambda: "localhost:108" in log.read_text(), SECONDS, "the producer to report the tunnel")
    with tunnel(laptop, forwards):
        assert producer.wait(SECONDS) == 0, log.read_text()
        consumed = laptop.sh(f"kcli consume {kind} --last 1000000 {CLUSTER} {route}")
    assert sorted(consumed.splitlines(keepends=True)) == lines


@pytest.mark.parametrize("kind", TUNNELS)
def test_a_reassignment_completes_and_removes_its_throttle_if_the_tunnel_dies(machines, kind):
    laptop, bastion = machines
    forwards, route = TUNNELS[kind]
    topic = f"moved-{kind}"
    log = laptop.directory / f"{topic}.log"
    moves = [{"topic": topic, "partition": index, "replicas": [1]} for index in range(3)]
    (laptop.directory / "plan.json").write_text(json.dumps({"version": 1, "partitions": moves}))
    bastion.sh(f"kcli topics create {topic} --replica-assignment 0,0,0 {CLUSTER}")
    bastion.sh(f"seq -f %01000.0f 20000 | kcli produce {topic} {CLUSTER}")
    with tunnel(laptop, forwards):
        run = laptop.popen(
            f"kcli reassign apply plan.json --yes --throttle 500kB --batch-size 1 {CLUSTER} {route} > {log} 2>&1"
        )
        until(lambda: topic in bastion.sh(f"kcli reassign --list {CLUSTER}"), SECONDS, "the first move")
    until(lambda: "localhost:108" in log.read_text(), SECONDS, "the run to report the tunnel")
    with tunnel(laptop, forwards):
        assert run.wait(SECONDS) == 0, log.read_text()
    description = bastion.sh(f"kcli topics --describe --topic {topic} {CLUSTER}")
    assert (description.count("Replicas: 1\t"), "throttled" in description) == (3, False)
    assert sorted(map(int, bastion.sh(f"kcli consume {topic} --last 1000000 {CLUSTER}").split())) == [*range(1, 20_001)]
