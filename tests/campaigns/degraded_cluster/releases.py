"""The daily commands on Apache Kafka itself: python -m tests.campaigns.degraded_cluster.releases [VERSION...].

The cluster has transactions, a compacted topic with librdkafka's keys, ACLs that hide a topic, and at the end an
offline partition. The steps run in order; each states its exit code and what its output must contain.
"""

import argparse
import re
import shlex
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

import confluent_kafka

from tests.support.apache_kafka.kafka_releases import RELEASES, ZOOKEEPER_RELEASE, ReleaseCluster
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import OPEN_WITH_ACLS

CALL_S = 120
STOPPED_BROKER = 1
BROKER_CONFIGS = {
    "allow.everyone.if.no.acl.found": "true",
    "offsets.topic.replication.factor": "2",
    "transaction.state.log.replication.factor": "2",
    "transaction.state.log.min.isr": "1",
    "group.initial.rebalance.delay.ms": "0",
}
ZOOKEEPER_AUTHORIZER = "kafka.security.authorizer.AclAuthorizer"


class Step(NamedTuple):
    """A command line with its expected exit code; `shows` is a regex for standard output followed by standard error."""

    line: str
    shows: str = ""
    code: int = 0


TOPICS = [
    Step("topics create orders --replica-assignment 0:1,1:0 --config retention.ms=7d", "Created"),
    Step("topics create accounts --replica-assignment 0"),
    Step("topics create users --replica-assignment 0,0,0 --config cleanup.policy=compact"),
    Step("topics create events --replica-assignment 0,1"),
    Step("topics create secret --replica-assignment 0:1"),
]
DAILY = [
    Step("produce orders --partition 0 --value first"),
    Step("produce orders --partition 0 --value second"),
    Step("produce events --partition 0 --key e --value online"),
    Step("topics list --sizes", r"orders +2 +2 +2 "),
    Step("topics describe orders --sizes", "retention.ms=604800000"),
    Step("brokers", r"(?s)\n0\*? .* up\n1\*? .* up"),
    Step("consume accounts --key ann --newest 1", r"\Acommitted\n(?s:.*)Open transactions"),
    Step("consume accounts --last 5", r"aborted\nopen\n(?s:.*)may be aborted"),
    Step("-C -t accounts -e", r"\Acommitted\n(?!aborted)"),
    Step("produce users --key u7 --null", "The key is in users-1"),
    Step("produce users --key u7 --value again -X partitioner=consistent_random"),
    Step("consume users --until latest -f '%p:%S '", r"\A1:5 1:-1 1:5 (?!\d)"),
    Step("consume orders --group billing --from-beginning --max-messages 1", "first"),
    Step("lag billing --interval 0", r"billing +Empty +0 +1 "),
    Step("groups list", "billing"),
    Step("groups reset billing --to earliest --topic orders --execute"),
    Step("lag billing --interval 0 --max-lag 1", "2 record", code=2),
    Step("undo --yes"),
    Step("groups describe billing", r"orders +0 +1 +2 +1"),
    Step("configs alter orders --add-config retention.ms=9d"),
    Step("configs describe orders", "retention.ms=777600000"),
    Step("undo --yes"),
    Step("configs describe orders", "retention.ms=604800000"),
    Step("topics alter orders --partitions 3 --replica-assignment 0:1,1:0,0:1"),
    Step("copy orders --to-topic backup --create", "2 records"),
    Step("delete-records backup --before latest --yes"),
    Step("topics delete backup"),
    Step("undo --yes", "backup"),
    Step("topics delete backup"),
    Step("manifest export --topic orders", "partitions: 3"),
    Step("sql 'SELECT count(*) AS records FROM orders'", r"\b2\b"),
    Step("doctor offline under-replicated disks", "No problems:"),
    Step("history", "backup"),
]
RESTRICTED = [
    Step("acls add --allow-principal User:other --operation Read --topic secret"),
    Step("acls add --allow-principal User:ANONYMOUS --operation Write --topic orders"),
    Step("acls list --principal User:other", "secret"),
    Step("topics list", r"\A(?![\s\S]*secret)"),
    Step("lag billing --interval 0", "may not read orders"),
    Step("produce orders --key u7 --null", "other partitions may have the key"),
    Step("doctor offline disks", "not authorized to describe", code=1),
    Step("acls remove --force --topic orders --topic secret"),
    Step("topics list", "secret"),
]
DEGRADED = [
    Step("topics list --sizes", r"events .* 1 with no leader(?s:.*)events-1: no leader", code=1),
    Step("consume events --key e --newest 1", r"\Aonline\n(?s:.*)events-1", code=1),
    Step("lag billing --interval 0", "billing"),
    Step("doctor", "No leader: 'events-1'", code=2),
    Step("brokers can-stop 0", "cannot be stopped", code=2),
]


def write_records(bootstrap):
    """Produce the test records, and return the transactional producer, whose last transaction is still open."""
    configs = {"bootstrap.servers": bootstrap, "log_level": 0}  # it would log each broker that stops
    plain = confluent_kafka.Producer(configs)
    plain.produce("users", "value", key="u7")
    assert plain.flush(CALL_S) == 0
    bank = confluent_kafka.Producer(configs | {"transactional.id": "bank", "transaction.timeout.ms": 900_000})
    bank.init_transactions(CALL_S)
    for value, end in (("committed", bank.commit_transaction), ("aborted", bank.abort_transaction), ("open", None)):
        bank.begin_transaction()
        bank.produce("accounts", value, key="ann")
        assert bank.flush(CALL_S) == 0
        if end:
            end(CALL_S)
    return bank


def failed_steps(steps, cluster, home):
    """Run the steps, and yield a report for each wrong result."""
    environment = dict.fromkeys(("HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME"), str(home))
    for step in steps:
        arguments = [*shlex.split(step.line), "--bootstrap-server", cluster.brokers[0].bootstrap]
        result = kcli(*arguments, cwd=home, seconds=CALL_S, **environment)
        output = (result.stdout + result.stderr).decode()
        if result.returncode != step.code or not re.search(step.shows, output):
            yield f"kcli {step.line}: expected {step.code} and '{step.shows}', got {result.returncode}:\n{output}"


def play(version, directory):
    """Yield a report for each step that fails on this release."""
    authorizer = ZOOKEEPER_AUTHORIZER if version == ZOOKEEPER_RELEASE else OPEN_WITH_ACLS["authorizer.class.name"]
    properties = BROKER_CONFIGS | {"authorizer.class.name": authorizer}
    with ReleaseCluster(version, directory, brokers=2, properties=properties) as cluster:
        yield from failed_steps(TOPICS, cluster, directory)
        bank = write_records(cluster.bootstrap)
        yield from failed_steps(DAILY + RESTRICTED, cluster, directory)
        bank.abort_transaction(CALL_S)
        cluster.brokers[STOPPED_BROKER].stop()
        cluster.wait_until_in_sync()
        yield from failed_steps(DEGRADED, cluster, directory)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("versions", nargs="*", metavar="VERSION", default=RELEASES)
    has_failed = False
    for version in parser.parse_args().versions:
        with tempfile.TemporaryDirectory(prefix="kcli-releases-") as directory:
            reports = [*play(version, Path(directory))]
        steps = len(TOPICS + DAILY + RESTRICTED + DEGRADED)
        sys.stdout.writelines(
            f"{text}\n" for text in (*reports, f"Kafka {version}: {steps} steps, {len(reports)} failed")
        )
        sys.stdout.flush()
        has_failed |= bool(reports)
    return 1 if has_failed else 0


if __name__ == "__main__":
    sys.exit(main())
