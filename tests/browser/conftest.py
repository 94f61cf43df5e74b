"""Three brokers with authentication, an authorizer and tokens; one monitor, and one browser with an editor's tab."""

import uuid
from base64 import b64decode
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from kcli.client.admin import Admin, connect
from kcli.client.connection import Connection, properties, target
from tests.support.running.browser import launch, open_tab
from tests.support.running.monitor_page import MonitorPage, response_text, running_monitor
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import HOST, Node
from tests.support.servers.secured import Secured
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import create_topic

CONFIGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:admin;User:carl",
    "delegation.token.secret.key": "key",
    "offsets.topic.replication.factor": "3",
    "offsets.topic.num.partitions": "3",
}


class SecuredCluster(Cluster):
    """A secured cluster. Tests use the unauthenticated listeners; the monitor uses TLS and SASL, with `options`."""

    def __init__(self, directory: Path, kind: type[Node]) -> None:
        super().__init__(directory, properties=CONFIGS, make=kind)
        self.secured = Secured(directory)
        self.has_registry = kind is Broker
        for node in self.nodes:
            self.secured.ports = {name: free_port() for name in self.secured.ports}
            node.properties |= self.secured.properties(node)
        self.client_configs = dict(self.secured.kcli("SASL_SSL", "admin"))
        if self.has_registry:
            address = self.nodes[0].properties["schema.registry.listener"] = f"{HOST}:{free_port()}"
            self.client_configs |= {
                "schema.registry.url": f"https://{address}",
                "schema.registry.ssl.truststore.type": "PEM",
                "schema.registry.ssl.truststore.location": self.secured.trust,
                "schema.registry.ssl.keystore.type": "PEM",
                "schema.registry.ssl.keystore.location": self.secured.client,
            }
        config = self.secured.written("admin.properties", self.client_configs)
        self.options = ("--bootstrap-server", self.secured.bootstrap("SASL_SSL"), "--command-config", config)


@pytest.fixture(scope="package")
def cluster(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[SecuredCluster]:
    cluster = SecuredCluster(tmp_path_factory.mktemp("cluster"), broker_kind)
    try:
        cluster.up()
        yield cluster
    finally:
        for node in cluster.nodes:
            node.kill()


@pytest.fixture(scope="package")
def monitor(cluster: SecuredCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running_monitor(
        tmp_path_factory.mktemp("state"), "--interval", "2", "--allow-changes", *cluster.options
    ) as url:
        yield url


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    with launch() as browser:
        yield browser


@pytest.fixture
def editor(browser: Browser, monitor: str) -> Iterator[MonitorPage]:
    """The monitor's page, opened by an editor whose time zone is two hours ahead of UTC."""
    with open_tab(browser, monitor, timezone_id="Africa/Johannesburg") as page:
        yield MonitorPage(page)


@pytest.fixture
def admin(cluster: SecuredCluster) -> Iterator[Admin]:
    with connect(Connection(properties.parse_addresses(cluster.bootstrap), {})) as admin:
        yield admin


@pytest.fixture
def topic(cluster: SecuredCluster, monitor: str) -> str:
    """A new topic with two partitions and replication factor 1, returned once the monitor lists it."""
    name = create_topic(cluster.bootstrap, f"shop.{uuid.uuid4().hex[:8]}", 2, 1)
    until(lambda: name in response_text(monitor, "topic-names"), 60, "a poll")
    return name


@pytest.fixture
def user(cluster: SecuredCluster, admin: Admin) -> Iterator[str]:
    """A user with a SCRAM password and a quota, both of which are removed after the test."""
    for config in ("SCRAM-SHA-512=[password=sesame]", "request_percentage=50"):
        assert kcli("configs", "--alter", "--user", "dora", "--add-config", config, *cluster.options).returncode == 0
    yield "dora"
    admin.alter_client_quotas((("user", "dora"),), {"request_percentage": None})
    if "dora" in admin.describe_user_scram_credentials():
        admin.alter_user_scram_credentials("dora", (), ["SCRAM-SHA-512"])


@pytest.fixture
def token_owner(cluster: SecuredCluster) -> Iterator[Admin]:
    """The monitor's own user, who has one delegation token during the test."""
    with connect(target.connection(cluster.options[1], cluster.options[3])) as owner:
        owner.create_delegation_token(None, (), -1)
        until(owner.describe_delegation_tokens, 60, "the token")
        yield owner
        for token in owner.describe_delegation_tokens():
            owner.expire_delegation_token(b64decode(token.hmac), -1)
