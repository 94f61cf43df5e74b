"""One connection is closed, at each position in turn: the result equals that of an undisturbed run.

Each run has topics and groups of its own, whose names begin with NAME. A change that is applied twice shows in the
state, since the jobs shift offsets and append records.
"""

import json
import re
from itertools import count
from typing import NamedTuple

import pytest

from tests.campaigns.bad_links.site import linked_site
from tests.support.servers.link import Link
from tests.support.thorough import IS_THOROUGH
from tests.support.waiting import SLOW_STEP_S, until

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

CREATE = "topics --create --topic NAME --replica-assignment 0:1,1:2,2:0"
FILL = "produce NAME --reader-property parse.key=true < records"
DESCRIBE = "topics --describe --topic NAME"
READ = "consume NAME --from-beginning --until latest"
GROUPS = " ".join(f"--group NAME-{number}" for number in range(8))
RESET = f"consumer-groups --reset-offsets {GROUPS} --topic NAME --execute"
OFFSETS = f"consumer-groups --describe {GROUPS}"
PLAN = "reassign-partitions --reassignment-json-file"
NAMES = (f"run{number:04}" for number in count())


class Job(NamedTuple):
    line: str
    before: tuple[str, ...]
    state: str = DESCRIBE
    has_stable_output: bool = True


JOBS = {
    "reset": Job(f"{RESET} --shift-by 2", (CREATE, FILL, f"{RESET} --to-earliest"), OFFSETS),
    "produce": Job(FILL, (CREATE,), READ),
    "create": Job(CREATE, ()),
    "add-partitions": Job("topics --alter --topic NAME --partitions 4 --replica-assignment 0:1,1:2,2:0,0:2", (CREATE,)),
    "delete": Job("topics --delete --topic NAME", (CREATE,), "topics --list --topic NAME"),
    "describe": Job(DESCRIBE, (CREATE,)),
    "log-dirs": Job("log-dirs --describe --topic-list NAME", (CREATE,), has_stable_output=False),
    "execute": Job(f"{PLAN} moved.json --execute", (CREATE, FILL)),
    "apply": Job("reassign apply moved.json --throttle 50MB --yes", (CREATE, FILL), has_stable_output=False),
    # A repeated election reports that the leader is "already elected": the controller does not say by whom.
    "election": Job(
        "leader-election preferred NAME", (CREATE, f"{PLAN} swapped.json --execute"), has_stable_output=False
    ),
    "describe-groups": Job(OFFSETS, (CREATE, FILL, f"{RESET} --to-earliest")),
    "consume": Job(READ, (CREATE, FILL)),
    "consume-in-a-group": Job(
        "consume NAME --from-beginning --max-messages 30 --group NAME",
        (CREATE, FILL),
        "consumer-groups --describe --group NAME",
    ),
    "perf-produce": Job(
        "producer-perf-test --topic NAME --num-records 30 --payload-monotonic --throughput -1",
        (CREATE,),
        READ,
        has_stable_output=False,
    ),
}
SMOKE_JOBS = ("reset", "produce")
STRIDE = 1 if IS_THOROUGH else 4


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with linked_site(tmp_path_factory.mktemp("closed"), Link()) as site:
        (site.directory / "records").write_text("".join(f"{number}\tvalue {number}\n" for number in range(30)))
        yield site


def prepare(site, job):
    """Return the name of a new run, which is ready for the job's line."""
    name = next(NAMES)
    for file, replicas in {"moved.json": [0, 2], "swapped.json": [1, 0]}.items():
        moves = [{"topic": name, "partition": 0, "replicas": replicas}]
        (site.directory / file).write_text(json.dumps({"version": 1, "partitions": moves}))
    for line in job.before:
        site.output(line.replace("NAME", name))
        site.wait_for_metadata()
    return name


def comparable(text, name):
    """The lines of an output without their order, and without the names and ids of this run."""
    return sorted(re.sub(r"TopicId: \S+", "", text.replace(name, "NAME")).splitlines())


def state(site, job, name):
    return comparable(site.run(job.state.replace("NAME", name), site.near).stdout.decode(), name)


def play(site, job, **fault):
    """Return the name of a run over the link, its output, and its traffic."""
    name = prepare(site, job)
    traffic = site.link.watch(**fault)
    output = site.output(job.line.replace("NAME", name), site.far)
    return name, comparable(output, name) if job.has_stable_output else [], traffic


@pytest.mark.parametrize("job_name", JOBS if IS_THOROUGH else SMOKE_JOBS)
def test_one_closed_connection_changes_no_result(site, job_name):
    job = JOBS[job_name]
    first_name, expected_output, undisturbed = play(site, job)
    faults = [{"close_connection": number + 1} for number in range(undisturbed.connections)]
    faults += [{"close_after_request": number + 1} for number in range(len(undisturbed.requests))]
    closed = 0
    for fault in faults[::-STRIDE]:
        name, output, traffic = play(site, job, **fault)
        assert output == expected_output, (fault, traffic)
        # Moves take a moment, and so does the metadata.
        until(
            lambda name=name: state(site, job, name) == state(site, job, first_name),
            30,
            f"the undisturbed state in {name}, after {fault}",
            SLOW_STEP_S,
        )
        closed += traffic.has_closed
    # A run may need fewer requests than the first, and then ends before its fault.
    assert closed > len(faults) / STRIDE / 2
