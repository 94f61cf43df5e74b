"""Runs a command line on the degraded cluster. Each run is a fork of the prepared simulation, so all start alike."""

import json
import re
import time
from typing import NamedTuple

from kcli_protocol import frames
from kcli_protocol.messages.create_acls import CreateAclsRequest
from tests.campaigns.degraded_cluster import cluster, lines
from tests.campaigns.degraded_cluster.permissions import PRINCIPAL, UNRESTRICTED, checked_for
from tests.campaigns.interrupted_changes.runs import PROMPT, in_fork
from tests.campaigns.interrupted_changes.site import CLUSTER_IDS, CONTEXT, Observer, Site
from tests.campaigns.interrupted_changes.wire import KafkaRequest
from tests.support.fake_brokers.managed_services import ACL_APIS, SERVICES, respond_to_acl_request

SCRIPT = "in a script"
TYPED = "on a terminal"
SCRIPT_ON_TERMINAL = "in a script on a terminal"
JSON = "as JSON"
# Longer than any command waits for a read to show its change.
LAG_S = 45
SETTLE_S = 0.5
OUTPUT_FILE = "output.json"
TERMINAL_CODES = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")
OVERWRITTEN = re.compile(r"(?m)^.*\r")


class Run(NamedTuple):
    """The outcome of one run of a command.

    output    standard output and standard error; in the form JSON, only standard error
    document  the parsed standard output in the form JSON, or None
    steps     the names of its requests in their order, with PROMPT for each confirmation prompt
    used      the permissions that brokers checked for its requests
    changes   the facts of the cluster that differ afterwards, each with its previous and its new value
    """

    code: int
    output: str
    document: object
    steps: list[str]
    used: set
    changes: dict


class Stage:
    """The degraded cluster, and the files of a super user and of an ordinary user."""

    def __init__(self, directory, site_class=Site):
        self._directory = directory
        self._site = site = site_class(cluster.LAYOUT, directory, cluster.DegradedCluster, CLUSTER_IDS[:1])
        self._home = directory / "home"
        for name, text in lines.FILES.items():
            (directory / name).write_text(text)
        self._write_credentials(cluster.SUPER_USER)
        administrator = directory / "administrator"
        for home in (administrator, self._home):
            site.require([self._context_line(cluster.SUPER_USER, site.address), f"context use {CONTEXT}"], home)
        cluster.fill(site, administrator)

    def _write_credentials(self, user):
        """Write the user's client properties, and the files of a Connect worker and a controller that include them."""
        jaas = f'PlainLoginModule required username="{user}" password="{cluster.PASSWORD}";'
        credentials = (
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
            f"sasl.jaas.config=org.apache.kafka.common.security.plain.{jaas}\n"
        )
        registry = f"basic.auth.credentials.source=USER_INFO\nbasic.auth.user.info={user}:{cluster.PASSWORD}\n"
        address = f"bootstrap.servers={self._site.address}\n"
        controller = self._site.cluster.properties_file(cluster.OBSERVER).read_text()
        for name, text in (
            (user, credentials + registry),
            ("worker", lines.FILES["worker.properties"] + address + credentials),
            ("controller", controller + address + credentials),
        ):
            (self._directory / f"{name}.properties").write_text(text)

    def _context_line(self, user, address):
        return (
            f"context set {CONTEXT} --bootstrap-server {address} --command-config {user}.properties "
            f"--schema-registry http://127.0.0.1:{self._site.registry_port}"
        )

    def truth(self, line, form, service=None):
        """Run the command as a super user, against a broker that does not lag. `service` replaces Service."""
        return in_fork(self._home, lambda home: self._run(line, form, None, home, service))

    def run(self, line, form, account):
        """Run the command as the ordinary user, against the lagging broker, with principals reported as numeric IDs."""
        return in_fork(self._home, lambda home: self._run(line, form, account, home))

    def _run(self, line, form, account, home, service=None):
        site = self._site
        site.wait(adopt_clock(site.cluster.nodes[0].clock))
        self._write_credentials(cluster.SUPER_USER)
        site.require(map(self._expand, line.before), home)
        # The super user's run has ACLs of the ordinary user, too, so that lists of ACLs can be compared.
        self._grant(account or UNRESTRICTED)
        if account is not None:
            self._write_credentials(cluster.USER)
            site.require([self._context_line(cluster.USER, site.addresses[cluster.LAGGING_BROKER])], home)
        start = self._facts()
        lagging_node = site.cluster[cluster.LAGGING_BROKER]
        if account is not None:
            site.wait(_call(lagging_node.lag, LAG_S))
        observer = (service or Service)()
        text = self._expand(line.text)
        if form == JSON:
            text += f" --output json > {OUTPUT_FILE}"
        site.is_in_script = form == SCRIPT_ON_TERMINAL
        result = site.run(text, home, observer, is_typed=form in (TYPED, SCRIPT_ON_TERMINAL))
        site.wait(_call(lagging_node.catch_up))
        facts = self._facts()
        changes = {key: (start.get(key), facts.get(key)) for key in start | facts if start.get(key) != facts.get(key)}
        return Run(
            code=result.code,
            output=final_screen(result.output),
            document=self._document() if form == JSON else None,
            steps=observer.steps,
            used=observer.used,
            changes=changes,
        )

    def _grant(self, account):
        if acls := account.acls():
            response = self._site.wait(self._site.cluster.call(CreateAclsRequest(acls)))
            assert not any(result.error_code for result in response.results), response

    def _facts(self):
        """Return the cluster's state. Topic IDs differ between runs, so only the existence of a topic is kept."""
        self._site.pass_time(SETTLE_S)
        facts = self._site.facts()
        return {key: key[0] == "topic" or value for key, value in facts.items() if PRINCIPAL not in key}

    def _expand(self, text):
        text = self._site.cluster.with_token(text).replace("{address}", self._site.address)
        meta = self._directory / self._site.cluster.id / f"node{cluster.OBSERVER}" / "meta.properties"
        return text.replace("{observer}", re.search(r"directory\.id=(\S+)", meta.read_text())[1])

    def _document(self):
        """Parse the command's JSON output. Output with one document per line gives a list."""
        text = (self._directory / OUTPUT_FILE).read_text()
        try:
            return json.loads(text) if text.strip() else None
        except json.JSONDecodeError:
            return [json.loads(line) for line in text.splitlines()]


class Service(Observer):
    """Records the requests, their permissions and the prompts, and rewrites ACL principals as Confluent Cloud does."""

    def __init__(self):
        self.used = set()
        self.steps = []

    def on_prompt(self):
        self.steps.append(PROMPT)

    def on_request(self, request, forward):
        self.steps.append(request.name)
        if isinstance(request, KafkaRequest):
            self.used |= checked_for(request)
        if request.name not in ACL_APIS:
            return forward()

        def exchange(frame):
            request.data = frame
            return forward()

        return respond_to_acl_request(SERVICES["confluent-cloud"], request.data[frames.SIZE_BYTES :], exchange)


def final_screen(output):
    """The output without colors, and without the progress lines that were overwritten."""
    return OVERWRITTEN.sub("", TERMINAL_CODES.sub("", output.replace("\r\n", "\n")))


async def _call(function, *arguments):
    function(*arguments)


async def adopt_clock(clock):
    """Give this process and its commands the cluster's wall-clock time, which does not advance between runs."""
    real_time_ns = time.time_ns
    offset_ns = clock.timestamp_ms() * 1_000_000 - real_time_ns()
    time.time_ns = lambda: real_time_ns() + offset_ns
    time.time = lambda: time.time_ns() / 1e9  # noqa: TID251
