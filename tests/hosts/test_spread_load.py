"""The guide's two recipes for load from several machines, with a shorter and lighter load."""

import json
import shlex
import sys

import kubernetes_validate
import pytest
import yaml

from kcli.hosts.ssh import program_archive
from kcli.hosts.ssh.remote.host_state import own_platform
from tests.support import ROOT
from tests.support.machines.hosts import SECONDS, network
from tests.support.project.pages import code_blocks

WORKERS = ["worker-1", "worker-2"]
SMALLER = {"60s": "4s", "10s": "1s", "20MB/s": "500kB/s"}
RECORDS_OF_A_WORKER = 2000
LAUNCHER = f'#!/bin/sh\nPYTHONPATH=/opt/worker exec python3.{sys.version_info.minor} -P -m kcli "$@"\n'

pytestmark = pytest.mark.timeout(600)


def smaller(text):
    for documented, tested in SMALLER.items():
        text = text.replace(documented, tested)
    return text


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    """A broker on kafka-1, and a copy of its program on each worker."""
    archive = tmp_path_factory.mktemp("program") / "kcli.tgz"
    (program,) = program_archive.programs_for([own_platform()]).values()
    with archive.open("wb") as file:
        program.pack(file)
    with network(["kafka-1", *WORKERS], tmp_path_factory.mktemp("hosts")) as machines:
        machines.admin.sh("kcli hosts init kafka-1 > cluster.yaml && kcli hosts up --yes")
        machines.admin.sh("kcli topics create load --partitions 4 -b kafka-1:9092")
        for worker in WORKERS:
            with archive.open() as file:
                _, errors = (
                    machines[worker].popen("mkdir /opt/worker && tar xz -C /opt/worker", stdin=file).communicate()
                )
            assert not errors
            machines[worker].sh("cat > /usr/local/bin/kcli && chmod +x /usr/local/bin/kcli", LAUNCHER)
        yield machines


@pytest.fixture
def job():
    return yaml.safe_load(smaller((ROOT / "docs/perf-job.yaml").read_text()))


def test_workers_started_by_ssh_produce_and_consume_each_record_once(hosts):
    (recipe,) = [
        block for block in code_blocks((ROOT / "docs/guides/measuring.md").read_text(), "shell") if "ssh" in block
    ]
    hosts.admin.sh(smaller(recipe))
    produced, consumed = (json.loads(hosts.admin.sh(f"cat {name}.json")) for name in ("produced", "consumed"))
    for result in (produced, consumed):
        assert (result["records"], result["complete"]) == (len(WORKERS) * RECORDS_OF_A_WORKER, True)
        assert 0 < result["steady"]["records"] < result["records"]
    assert consumed["steady"]["end_to_end_ms"]["p50"] >= 0


def test_the_job_matches_the_schemas_of_kubernetes(job):
    kubernetes_validate.validate(job, kubernetes_validate.latest_version(), strict=True)


def test_the_logs_of_the_jobs_containers_can_be_merged(hosts, job):
    (container,) = job["spec"]["template"]["spec"]["containers"]
    variables = {variable["name"]: variable["value"] for variable in container["env"]}
    words = ["env", *map("=".join, variables.items()), *container["command"], *container["args"]]
    # The simulated hosts share this machine's /dev.
    command = shlex.join(words).replace("$(START_AT)", variables["START_AT"]).replace("/dev/", "/tmp/")
    pods = [hosts.admin.popen(f"ssh {worker} {shlex.quote(command)} 2>&1") for worker in WORKERS]
    logs = "".join(pod.communicate(timeout=SECONDS)[0] for pod in pods)
    result = json.loads(hosts.admin.sh("kcli perf merge", logs))
    assert (result["records"], result["complete"]) == (len(WORKERS) * RECORDS_OF_A_WORKER, True)
