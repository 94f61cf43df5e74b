"""The bad links that need a release of Apache Kafka. `make kafka-releases` runs them."""

from pathlib import Path
from time import monotonic

from kcli.printing import print_result
from tests.campaigns.bad_links.site import Site
from tests.support.apache_kafka.kafka_releases import ZOOKEEPER_RELEASE, ReleaseCluster
from tests.support.servers.link import Link
from tests.support.servers.secured import Secured

GROUPS = 100
SHORT_ROUND_TRIP_S = 0.005  # long enough to tell requests that are sent together from those that are not


def check_links(version: str, directory: Path) -> None:
    directory.mkdir()
    if version == ZOOKEEPER_RELEASE:
        check_tls_listener(version, directory)
    else:
        check_wrong_rules(version, directory)


def check_tls_listener(version: str, directory: Path) -> None:
    """Before Kafka 3.4, a TLS listener stalls on pipelined requests, so each must follow the previous response."""
    secured = Secured(directory)
    (directory / "tls").write_text("".join(f"{name}={value}\n" for name, value in secured.kcli("SSL").items()))
    # Kafka 2.8 reads an unencrypted key only from its configs.
    key, mark, certificate = Path(secured.key).read_text().replace("\n", " ").partition("-----BEGIN CERTIFICATE")
    properties = {
        "ssl.keystore.type": "PEM",
        "ssl.keystore.key": key,
        "ssl.keystore.certificate.chain": mark + certificate,
    }
    cluster = ReleaseCluster(version, directory, brokers=1, properties=properties)
    groups = [f"group-{number:03}" for number in range(GROUPS)]
    with Link(SHORT_ROUND_TRIP_S) as link:
        site = Site(directory, link, cluster.brokers, link.add_listener(cluster.brokers[0], "SSL"))
        with cluster:
            site.output("topics --create --topic orders")
            site.output(f"consumer-groups --reset-offsets --group {' --group '.join(groups)} --topic orders "
                        "--to-earliest --execute --timeout 120000")  # fmt: skip
            for line in (
                "consumer-groups --describe --all-groups",
                "consumer-groups --reset-offsets --all-groups --all-topics --to-latest --execute",
            ):
                traffic = link.watch()
                start_s = monotonic()
                output = site.output(f"{line} --command-config tls", site.far)
                print_result(
                    f"{version} with TLS: {line}: {traffic.round_trips} round trips, {monotonic() - start_s:.1f} s"
                )
                assert all(group in output for group in groups), output
                # Each group needs a FindCoordinator and an OffsetFetch.
                assert traffic.round_trips >= 2 * GROUPS, traffic


def check_wrong_rules(version: str, directory: Path) -> None:
    cluster = ReleaseCluster(version, directory, brokers=2)
    with Link() as link, cluster:
        site = Site(directory, link, cluster.brokers, cluster.bootstrap)
        site.output("topics --create --topic orders --replica-assignment 0,1")
        cluster.wait_until_in_sync()
        expect_wrong_rules_to_fail(site)
    print_result(f"{version}: a rule that leads to another broker fails")


def expect_wrong_rules_to_fail(site: Site) -> None:
    """The first two brokers each lead a partition of the topic orders."""
    first, second = site.brokers[:2]
    to_first, to_second = site.link.forward(first.port), site.link.forward(second.port)
    (site.directory / "lines").write_text("".join(f"{number}\tvalue\n" for number in range(20)))
    for command in (
        "produce orders --reader-property parse.key=true {} < lines",
        "consume orders --from-beginning --until latest {}",
        "consumer-groups --list {}",
        "log-dirs --describe {}",
        "get-offsets --topic orders {}",
    ):
        right, swapped, shared = (
            [f"--connect-to {first.bootstrap}={for_first}", f"--connect-to {second.bootstrap}={for_second}"]
            for for_first, for_second in ((to_first, to_second), (to_second, to_first), (to_first, to_first))
        )
        site.output(command.format(" ".join(right)))
        for rules, wrong_rules in ((swapped, swapped), (shared, shared[1:])):
            result = site.run(command.format(" ".join(rules)), site.near)
            output = (result.stdout + result.stderr).decode()
            assert result.returncode == 1, (result.args, output)
            assert any(f"{rule} leads to is not broker" in output for rule in wrong_rules), (result.args, output)
