"""The pages of the manual are true: their `sh` blocks are run in order, and print what a reader expects.

A block is marked `shell` if it needs something else, such as another host, and `console` if it shows a session.
Neither is run here. `test_reference_examples.py` runs the sessions of the reference.
"""

import re
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.running.new_machine import can_make_machines, run_on_new_machine, write_page
from tests.support.watchdog import ENDS_WITH_THE_RUN

# The pages that share a machine, in this order, and patterns that the output of each must match.
MACHINES: dict[str, dict[str, list[str]]] = {
    "records": {
        "docs/guides/records.md": [
            r"^AP8Q$",
            r"^offset 998: 999\noffset 999: 1000$",
            r"^\d{4}-\S+Z 1\n\d{4}-\S+Z 2$",
            r'^key +latest\nbob +\{"id": ?2\}\n(?!ann)',
            r'^\d{4}-\S+ 0/1001 bob  \{"id": 2\}$',
            r"^Searched 1004 records of 1 partition, with timestamps from \S+ to \S+: 1 record matches\.$",
            r"^\d{4}-\S+ 0/1003 ann  $",
            r'^\{"id":4711,"customer":"ann","total":"12.50","note":null\}\n\{.*"total":"11.00"',
            r'^7 \{"id":7,"customer":"bob","total":"3.00","note":null\}$',
        ],
        "docs/guides/topics.md": [
            r"^Created topic fares\.\nCreated topic tips\.$",
            r"^rides +3 +1 +1000 ",
            r"^Would delete topic tips ",
            r"^Topic: rides\t.*PartitionCount: 6\t.*retention\.ms=604800000",
            r"^Target: 1000 records",
        ],
        "docs/guides/schema-registry.md": [
            r"^purchases-value +AVRO +2 +3 +BACKWARD$",
            r"^Schema 4711: AVRO; legacy-value version 3$",
        ],
    },
    "first steps": {
        "README.md": [
            r"^Created topic first\.$",
            r"^99998\n99999\n100000$",
            r"^Reassignment of partition first-0 is completed\.$",
            r"^Successfully completed leader election \(PREFERRED\) for partitions first-0$",
            r"^10000 records sent, ",
            r", 110000, ",
        ],
        "docs/tutorial.md": [
            r"^order 1001\nProcessed a total of 1 messages\nSearched 1001 records ",
            r"^billing +Empty +0 +601 ",
            r"^\w+ +(brokers|listeners): Broker 2 ",
            r"^1002$",
            r"^3 +before .*\n +after +.*#",
            r"^Successfully completed leader election \(PREFERRED\) for partitions .*orders-\d",
            r"^20000 records sent, ",
            r"^Reassignment of partition orders-3 is completed\.$",
        ],
    },
    "three brokers": {
        "docs/guides/faults.md": [
            r"^plain\nplain\nidempotent$",
            r"^Removed fault 3, which fired 1 time: NOT_LEADER_OR_FOLLOWER for real",
            r"^Broker 2 leads transfers-0\.$",
            r"^Broker 1 coordinates the group",
            r"^Released fault 4, which held 1 request",
            r"^Removed fault 5, which fired \d+ times?: random",
        ],
        "docs/guides/doctor.md": [r"^\w+ +(brokers|listeners): Broker 2 ", r"^The exit code is 2\.$"],
        "docs/guides/monitor.md": [r"^brokers +3 up, controller: \d$"],
        "docs/guides/reassign-partitions.md": [
            r"^Proposed partition reassignment configuration$",
            r"^Successfully started partition reassignments for bookings-0,bookings-1$",
            r"^Reassignment of partition bookings-1 is completed\.$",
            r"Partition: 1\tLeader: 1\tReplicas: 1,0,2\t",
        ],
        "docs/guides/leader-election.md": [
            r"^tickets-2: leader 0 -> 1$",
            r"^Valid replica already elected for partitions tickets-0$",
            r"^Successfully completed leader election \(PREFERRED\) for partitions .*tickets-2",
        ],
        "docs/guides/add-or-retire-a-broker.md": [
            r"^Balance: \d+ partitions to change",
            r"^Yes, broker 3 can be stopped",
            r"^Drain broker 3: \d+ partitions to change",
            r"^Replication factor 2 for clicks: 8 partitions to change",
        ],
        "docs/guides/security.md": [
            r"^User:ann may READ TOPIC orders: ",
            r"^Completed updating config for broker-logger 0\.$",
        ],
    },
    "manifests": {
        "docs/guides/manifest.md": [
            r"^\+ topic orders\.state \(partitions 12, replicas 3, ",
            r"^~ topic orders\.created: retention\.ms 1d -> 7d$",
            r"^The exit code is 2\.$",
        ],
    },
    "several clusters": {
        "docs/guides/local-cluster.md": [
            r"^  brokers  localhost:23000$",
            r'"id": 3, "endpoints": \["CONTROLLER://localhost:9393"',
        ],
        "docs/guides/hosts.md": [],
        "docs/guides/clone.md": [
            r"^  orders-0  offsets 900 to 999, 100 new$",
            r"^order 950$",
            r"offsets 900 to 1000, 1 new$",
        ],
    },
    "one broker": {
        "docs/guides/dead-letters.md": [r"^2 from invoices: TimeoutException$", r"^Left out 2 records replayed before"],
        "docs/guides/a-group-is-stuck.md": [
            r"^Group 'tracking' has no members, and has stopped at offset 2 of shipments-1, .* is not JSON, ",
            r"^<parcel>4</parcel>$",
            r"^tracking +shipments +1 +3$",
            r"^tracking-backup +shipments +1 +3$",
        ],
        "docs/guides/copy.md": [r"^Source: 1000 records, checksum (\w{8})\nTarget: 1000 records, checksum \1$"],
        "docs/guides/move-a-topic.md": [r"^Moved group invoicing in 3 partitions, with a backlog of 600 ", r"^600$"],
        "docs/guides/looking-into-logs.md": [
            r"^timestamp: \d+ offset: 999$",
            r"^Offset 13 is in the batch at position \d+\.$",
            r"^name:\n  orders$",
        ],
        "docs/guides/measuring.md": [r"^The highest rate is ", r"^50000 records sent, ", r"^batch\.size +- +131072$"],
        "docs/guides/sql.md": [
            r"^paid +12\.5$",
            r'"value":\{"id":2,"status":"open","amount":3\.?0?\}',
            r"^Copied 2 rows\.$",
        ],
        "docs/guides/connecting.md": [r"^50 commands are in .*\n.* is not on your PATH\.", r"^4\.\d\.\d$"],
    },
}


def run_pages(pages: list[str], home: Path) -> dict[str, str]:
    """Run the commands of pages on one new machine, and return each page's output."""
    directories = {page: home / Path(page).stem for page in pages}
    for page, directory in directories.items():
        write_page((ROOT / page).read_text(), directory)
    lines = [f"(cd {path.name} && bash -ex commands.sh) > {path.name}.txt 2>&1" for path in directories.values()]
    exit_code = run_on_new_machine(lines, home, ENDS_WITH_THE_RUN | {"PYTHONPATH": str(ROOT)})
    logs = {page: directory.with_suffix(".txt") for page, directory in directories.items()}
    printed = {page: log.read_text() for page, log in logs.items() if log.exists()}
    assert exit_code == 0, "\n".join(f"{page}:\n{text}" for page, text in list(printed.items())[-1:])
    return printed


@pytest.mark.skipif(not can_make_machines(), reason="this needs unshare, bash, ip, and permission to create namespaces")
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "pages",
    [
        # Each of these starts and stops a cluster. On a busy computer, both together come close to the time limit.
        *(pytest.param({page: patterns}, id=page) for page, patterns in MACHINES["first steps"].items()),
        *(pytest.param(pages, id=name, marks=pytest.mark.long) for name, pages in MACHINES.items()),
    ],
)
def test_shell_commands_in_the_manual_run_and_print_the_expected_output(pages, tmp_path: Path) -> None:
    printed = run_pages(list(pages), tmp_path)
    for page, patterns in pages.items():
        missing = [pattern for pattern in patterns if not re.search(pattern, printed[page], re.MULTILINE)]
        assert missing == [], f"{page}:\n{printed[page]}"
