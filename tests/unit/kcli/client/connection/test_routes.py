"""The syntax of --proxy and --connect-to."""

import pytest

from kcli.client.connection import routes, target
from kcli.errors import ConfigurationError


@pytest.mark.parametrize(
    ("url", "parts"),
    [
        ("socks5://bastion", (("bastion", 1080), None, None)),
        ("socks5h://ann:p@ss:1@[::1]:9/", (("::1", 9), "ann", "p@ss:1")),
    ],
)
def test_a_proxy_url_has_an_address_and_credentials(url, parts):
    proxy = routes.Proxy(url)
    assert (proxy.address, proxy.user, proxy.password) == parts


@pytest.mark.parametrize("url", ["", "http://h:1", "ann:hunter@h:1", "socks5://ann:hunter/2@h:1", "socks5://h:65536"])
def test_an_invalid_proxy_url_is_not_repeated(url):
    with pytest.raises(ConfigurationError) as rejected:
        routes.Proxy(url)
    assert rejected.value.message == "The proxy is not a valid SOCKS5 URL"


@pytest.mark.parametrize(
    "rule", ["", "a:1", "a=b", "a:1:b:2", "a:1=b:0", "a:0=b:1", "a:1=b:65536", "a:1=ann@b:2", "a:1=b:2=c:3"]
)
def test_a_rule_needs_two_addresses(rule):
    with pytest.raises(ConfigurationError, match="Invalid value of --connect-to"):
        routes.from_options(None, [rule])


@pytest.mark.parametrize(
    ("rule", "advertised", "destination"),
    [
        ("IN-HOUSE://Kafka:9092=:65535", ("kafka", 9092), ("localhost", 65535)),
        ("::1:9092=[fe80::1%eth0]:1", ("::1", 9092), ("fe80::1%eth0", 1)),
    ],
)
def test_a_rule_takes_the_spellings_of_a_bootstrap_server(rule, advertised, destination):
    assert routes.from_options(None, [rule]).destination(advertised) == destination


def test_rules_add_up_and_are_not_chained():
    typed = routes.from_options(None, ["B:2=[::1]:4"])
    route = target.connection("a:1", None, ["kcli.routes=a:1=b:2,b:2=c:3"], None, typed).route
    assert [*map(route.destination, [("A", 1), ("b", 2), ("b", 3)])] == [("b", 2), ("::1", 4), ("b", 3)]


def test_localhost_behind_a_proxy_is_not_this_machine():
    assert target.connection("localhost:9092", None, ["kcli.proxy=socks5://bastion"]).direct_bootstrap == ()


@pytest.mark.parametrize("credentials", ["ren%C3%A9:hunter", "ann:hunt\u00e9r"])
def test_credentials_of_a_proxy_must_be_ascii(credentials):
    with pytest.raises(ConfigurationError, match="has a character that is not ASCII"):
        routes.Proxy(f"socks5://{credentials}@h:1")


@pytest.mark.parametrize(
    ("host", "objects"),
    [
        ("my-cluster-pool-0.my-cluster-kafka-brokers.kafka.svc", ["pod/my-cluster-pool-0"]),  # Strimzi
        ("shop-controller-0.shop-controller-headless.kafka.svc.example.org", ["pod/shop-controller-0"]),  # Bitnami
        ("kafka-0.kafka.kafka.svc.cluster.local", ["pod/kafka-0"]),  # Confluent
        ("Redpanda-0.redpanda.kafka.svc.cluster.local.", ["pod/redpanda-0"]),
        ("broker-0.kafka.svc", ["service/broker-0"]),
        ("bootstrap", ["service/bootstrap"]),
        ("bootstrap.kafka", ["service/bootstrap", "pod/bootstrap"]),
        ("kafka-0.kafka", ["pod/kafka-0", "service/kafka-0"]),
        ("kafka-0.headless", ["pod/kafka-0"]),
        ("db-0.db.billing.svc", []),
        ("db.billing.svc", []),
        ("kafka-0.example.com", []),
        ("--v", []),
    ],
)
def test_a_host_name_means_only_objects_of_the_named_namespace(host, objects):
    assert routes.namespace_of("kubernetes://dev/kafka").objects_named(host) == objects


@pytest.mark.parametrize(
    ("host", "is_direct"),
    [
        *((host, False) for host in ("registry", "registry.kafka", "registry.kafka.svc.", "registry.other.svc")),
        *((host, True) for host in ("registry.example.com", "example.com", "localhost", "10.0.0.1", "::1")),
    ],
)
def test_a_schema_registry_outside_kubernetes_is_reached_directly(host, is_direct):
    route = routes.from_options("kubernetes://dev/kafka", ())
    assert route.to_registry((host, 8081)).is_direct((host, 8081)) == is_direct


@pytest.mark.parametrize(
    ("proxy", "name"),
    [
        (None, "a:1"),
        ("socks5h://ann:secret@bastion", "a:1 via socks5://bastion:1080"),
        ("kubernetes://arn:aws:eks:cluster/shop/kafka", "a:1 via kubernetes://arn:aws:eks:cluster/shop/kafka"),
    ],
)
def test_the_name_of_a_cluster_has_its_proxy_but_no_password(proxy, name):
    assert routes.from_options(proxy, ()).name_of("a:1") == name
