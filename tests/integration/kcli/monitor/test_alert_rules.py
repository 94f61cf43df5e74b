import json
import os
import signal
import ssl
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from email import message_from_bytes
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import StreamRequestHandler, TCPServer

import pytest

from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, GroupLag, PartitionLag
from kcli.client.model.results import require
from kcli.cluster import certificate_authority
from kcli.errors import ConfigurationError, Unreachable
from kcli.monitor import alert_delivery, alerting
from kcli.monitor.alert_delivery import AlertReceiver
from kcli.monitor.alert_rules import (
    BEGUN,
    OVER,
    Alert,
    AlertNews,
    AlertRule,
    find_conditions,
    is_quiet_time,
    update_alerts,
)
from tests.support.running.monitor_page import running_monitor
from tests.support.servers.broker import Broker
from tests.support.servers.company_ca import plain_authority
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce
from tests.unit.kcli.monitor.polls import state_after

WELL = "broker 1 2\ntopic orders 1:12:12 2:21:21\nlog orders 0 0 100 1 1\ngroup g Classic consumer Empty\n"
LATE = f"{WELL}commit g orders 0 10"
MOVING = "broker 1 2 3\ntopic a 1:132:12\nmove a 0 +3 -2"
DISK = Alert("disk", "2:/data/2")
LAG, SYNC, LOST = Alert("lag", "g"), Alert("out of sync"), Alert("without leader")


@pytest.mark.parametrize(
    ("rule", "text", "conditions"),
    [
        (AlertRule("lag", 89), LATE, {LAG: "g is 90 records behind"}),
        (AlertRule("lag", 90), LATE, {}),
        (AlertRule("lag", 0, "other"), LATE, {}),
        (AlertRule("lag", 5), f"{LATE}\ncommit g gone 0 10", {LAG: "g is 90 records behind"}),
        (AlertRule("lag", 95), f"{LATE}\ncommit g gone 0 10", {LAG: None}),
        (AlertRule("out of sync"), "broker 1 2\ntopic a 1:12:1", {SYNC: "1 partition(s) with replicas out of sync"}),
        (AlertRule("out of sync"), "broker 1 2\ntopic a -:12:1", {}),
        (AlertRule("out of sync"), MOVING, {}),
        (AlertRule("out of sync"), f"{MOVING}\ntopic a 1:132:1", {SYNC: "1 partition(s) with replicas out of sync"}),
        (AlertRule("out of sync"), f"{MOVING}\ntopic a 1:132:13", {SYNC: "1 partition(s) with replicas out of sync"}),
        (AlertRule("out of sync"), MOVING.replace("1 2 3", "1 2"), {SYNC: "1 partition(s) with replicas out of sync"}),
        (AlertRule("without leader"), "broker 1 2\ntopic a -:2:2", {LOST: "1 partition(s) without a leader"}),
        (AlertRule("without leader", 1), "broker 1 2\ntopic a -:2:2", {}),
        (AlertRule("no controller"), WELL, {}),
        (AlertRule("silent", topic="ord.*"), WELL, {Alert("silent", "orders"): "Nothing is written to orders"}),
        (AlertRule("silent", topic="other"), WELL, {}),
        (AlertRule("disk", 90), f"{WELL}offline /data/2", {DISK: "The log directory /data/2 of broker 2 is offline"}),
        (AlertRule("disk", 89), f"{WELL}room 2 1000 100", {DISK: "The disk of broker 2 at /data/2 is 90 % full"}),
        (AlertRule("disk", 90), f"{WELL}room 2 1000 100", {}),
    ],
)
def test_alert_rule_fires_for_values_above_its_limit(
    tmp_path, rule: AlertRule, text: str, conditions: dict[Alert, str]
) -> None:
    assert find_conditions([rule], state_after(tmp_path, text, text)) == conditions


def test_lag_alert_states_how_far_the_group_is_behind_in_minutes_and_seconds(tmp_path) -> None:
    late = GroupLag("g", "Stable", 1, (PartitionLag("orders", 0, 10, 100, 90, 1_463_000),))
    state = state_after(tmp_path, LATE, LATE)._replace(groups=(late,))
    assert find_conditions([AlertRule("behind", 300)], state) == {Alert("behind", "g"): "g is 24m 23s behind"}


FULL = f"{WELL}room 2 1000 100"
NO_GROUP = "broker 1 2\ntopic orders 1:12:12 2:21:21\n"


@pytest.mark.parametrize(
    ("before", "after", "active"),
    [
        pytest.param(FULL, f"{FULL}\nmute 2", [DISK], id="the disk's broker is silent"),
        pytest.param(FULL, f"{FULL}\nbroker 2 gone", [DISK], id="the disk's broker is down"),
        pytest.param(FULL, f"{WELL}room 2 1000 900\nmute 1", [], id="the disk has room again"),
        pytest.param(FULL, "broker 1\ntopic orders 1:1:1", [], id="the disk's broker is retired"),
        pytest.param(LATE, f"{NO_GROUP}mute 2", [LAG], id="a coordinator is silent"),
        pytest.param(LATE, f"{NO_GROUP}topic __consumer_offsets -:2:2", [LAG], id="a coordinator is down"),
        pytest.param(LATE, f"{NO_GROUP}broker 2 gone", [], id="the group is deleted"),
        pytest.param(LATE, f"{WELL}commit g orders 0 100\nmute 2", [], id="the group has caught up"),
    ],
)
def test_an_alert_resolves_only_if_its_broker_says_so(tmp_path, before, after, active):
    alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("disk", 80), AlertRule("lag", 5)), 0), "test")
    alerts.update(state_after(tmp_path, before, before), None)
    assert len(alerts.active) == 1
    alerts.update(state_after(tmp_path, before, after), None)
    assert [*alerts.active] == active


def test_the_default_pattern_matches_a_group_with_a_line_feed(tmp_path):
    late = GroupLag("a\nb", "Stable", 1, (PartitionLag("orders", 0, 10, 100, 90, 1000),))
    state = state_after(tmp_path, LATE, LATE)._replace(groups=(late,))
    assert find_conditions([AlertRule("lag", 5)], state) == {Alert("lag", "a\nb"): "a\nb is 90 records behind"}


def test_an_alert_is_sent_once_when_its_condition_lasts_and_once_when_it_is_over() -> None:
    active, sent = {}, []
    for now, conditions in enumerate(
        [{}, {LAG: "a"}, {LAG: "b"}, {LAG: "c"}, {LAG: "d"}, {LAG: None}, {LAG: "e"}, {}, {}]
    ):
        active, news = update_alerts(active, conditions, now, 0.002)
        sent += [(event.at_ms, event.state, event.text) for event in news]
    assert sent == [(3, BEGUN, "c"), (7, OVER, "Over: e")]


def test_alert_rule_can_override_the_default_duration() -> None:
    slow = Alert("silent", "orders", 0.004)
    active, _ = update_alerts({}, {LAG: "a", slow: "b"}, 0, 0.002)
    active, news = update_alerts(active, {LAG: "a", slow: "b"}, 2, 0.002)
    assert [event.text for event in news] == ["a"]
    assert [event.text for event in update_alerts(active, {LAG: "a", slow: "b"}, 4, 0.002)[1]] == ["b"]


def test_alerts_from_quiet_hours_are_sent_afterwards_if_still_active() -> None:
    active, _ = update_alerts({}, {LAG: "a"}, 0, 0)
    active, news = update_alerts(active, {SYNC: "b", LOST: "c"}, 1, 0, is_quiet=True)
    assert news == []
    assert [event.text for event in update_alerts(active, {SYNC: "b"}, 2, 0)[1]] == ["b", "Over: a"]


@pytest.mark.parametrize(
    ("clock", "quiet"), [("21:59", False), ("22:00", True), ("06:59", True), ("07:00", False), ("12:30", True)]
)
def test_quiet_hours_may_include_midnight(clock: str, quiet: bool) -> None:
    assert is_quiet_time(["22:00-07:00", "12:00-13:00"], clock) == quiet


def test_no_alert_is_sent_for_a_short_problem() -> None:
    active, _ = update_alerts({}, {LAG: "a"}, 0, 0.002)
    assert update_alerts(active, {}, 1, 0.002) == ({}, [])


def deliver(alerts: alerting.Alerting) -> str | None:
    """Deliver all waiting alerts, as the delivery threads do. Returns the error that the page shows."""
    for delivery in alerts.deliveries:
        delivery.deliver_waiting()
    return alerts.error.message if alerts.error else None


def python(program: str) -> list[str]:
    return [sys.executable, "-c", program]


def test_alert_command_receives_alerts_on_standard_input(tmp_path: Path) -> None:
    out = tmp_path / "alerts"
    command = json.dumps(python(f"import sys; open({str(out)!r}, 'a').write(sys.stdin.read())"))
    rules = tmp_path / "alerts.yaml"
    rules.write_text(f"rules: [{{when: lag, above: 50}}, {{when: no answer}}]\nlasting: 0\ncommand: {command}\n")
    alerts = alerting.Alerting(alerting.load_configs(str(rules)), "here")
    late = state_after(tmp_path, LATE, LATE)
    alerts.update(late, None)
    alerts.update(late, Unreachable("No broker answers"))
    alerts.update(state_after(tmp_path, WELL, WELL), None)
    assert deliver(alerts) is None
    alerts_read = [json.loads(line) for line in out.read_text().splitlines()]
    assert [(alert["state"], alert["when"], alert["group"]) for alert in alerts_read] == [
        ("begun", "lag", "g"),
        ("begun", "no answer", None),
        ("over", "lag", "g"),
        ("over", "no answer", None),
    ]


def test_failed_alert_delivery_is_retried(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    flag, out = tmp_path / "ready", tmp_path / "alerts"
    command = python(f"import sys; open({str(flag)!r}); open({str(out)!r}, 'a').write(sys.stdin.read())")
    alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, None, command), "here")
    alerts.update(state_after(tmp_path, LATE, LATE), None)
    assert "The command: FileNotFoundError" in deliver(alerts)
    assert "An alert could not be delivered. The command: FileNotFoundError" in capsys.readouterr().err
    assert deliver(alerts)
    flag.touch()
    assert [deliver(alerts), deliver(alerts)] == [None, None]
    assert capsys.readouterr().err == "The command accepts alerts again.\n"
    assert len(out.read_text().splitlines()) == 1


def test_alert_delivery_is_retried_only_for_the_failed_receiver(tmp_path: Path) -> None:
    with webhook() as server:
        alerts = alerting.Alerting(
            alerting.AlertConfig((AlertRule("lag"),), 0, f"{server.url}/take", [str(tmp_path / "missing")]), "here"
        )
        for _ in range(3):
            alerts.update(state_after(tmp_path, LATE, LATE), None)
            assert "missing cannot be started" in deliver(alerts)
        assert (len(server.taken), len(alerts.sent)) == (1, 1)


def lag_alerts(count: int) -> list[AlertNews]:
    return [AlertNews(0, BEGUN, Alert("lag", f"g{number}"), "") for number in range(count)]


def test_a_working_receiver_gets_all_alerts_of_a_poll(capsys):
    delivered = []
    delivery = alert_delivery.AlertDelivery(AlertReceiver("true", ["true"], lambda news: b""), delivered.append)
    delivery.add(lag_alerts(130))
    delivery.deliver_waiting()
    assert (delivered, capsys.readouterr().err) == (lag_alerts(130), "")


@pytest.mark.parametrize(("later", "expected"), [(99, 0), (100, 100)])
def test_a_rejected_alert_is_dropped_once_a_hundred_wait_behind_it(later, expected):
    delivered = []
    receiver = AlertReceiver("sh", ["sh"], lambda news: b"exit 1" if news.alert.about == "g0" else b"")
    delivery = alert_delivery.AlertDelivery(receiver, delivered.append)
    delivery.add(lag_alerts(1 + later))
    delivery.deliver_waiting()
    delivery.deliver_waiting()
    assert delivered == lag_alerts(1 + expected)[1:]


def test_webhook_delivery_with_an_endless_response_times_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The response sends a byte from time to time and never ends. Polls and other deliveries must continue."""
    monkeypatch.setattr(alert_delivery, "DELIVERY_TIMEOUT_S", 1.0)
    out = tmp_path / "alerts"
    command = python(f"import sys; open({str(out)!r}, 'a').write(sys.stdin.read())")
    with webhook() as server:
        alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, f"{server.url}/drip", command), "here")
        alerts.update(state_after(tmp_path, LATE, LATE), None)
        assert "The webhook: no answer within 1 s" in deliver(alerts)
    assert len(out.read_text().splitlines()) == 1


def test_alert_command_may_leave_a_background_process(tmp_path: Path) -> None:
    command = ["sh", "-c", f"sleep 60 & echo $! > {tmp_path}/pid"]
    alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, None, command), "here")
    alerts.update(state_after(tmp_path, LATE, LATE), None)
    assert deliver(alerts) is None
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGTERM)


@pytest.mark.parametrize(
    "text",
    [
        "rules: []",
        "rules: [{when: lag}]",
        "rules: [{when: lag, group: '('}]\ncommand: [a]",
        "rules: [{when: late}]\ncommand: [a]",
        "rules: [{when: lag}]\nwebhook: file:///etc/passwd",
    ],
)
def test_invalid_alert_rules_are_rejected(tmp_path: Path, text: str) -> None:
    (tmp_path / "alerts.yaml").write_text(text)
    with pytest.raises(ConfigurationError):
        alerting.load_configs(str(tmp_path / "alerts.yaml"))


def test_alert_rules_without_a_receiver_are_rejected(tmp_path: Path) -> None:
    (tmp_path / "alerts.yaml").write_text("rules: [{when: lag}]")
    with pytest.raises(ConfigurationError, match="the document: it needs one of webhook, command, mail"):
        alerting.load_configs(str(tmp_path / "alerts.yaml"))


class WebhookHandler(BaseHTTPRequestHandler):
    """Accepts alerts at /take. /moved redirects to /take; the response of /drip never ends."""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        if self.path == "/take":
            self.server.taken.append(json.loads(body))
        self.send_response(302 if self.path == "/moved" else 204)
        self.send_header("location", "/take")
        if self.path == "/drip":
            self.flush_headers()
            with suppress(OSError):  # the client has disconnected
                while not self.server.ended.wait(0.05):
                    self.wfile.write(b"x")
        else:
            self.end_headers()

    def log_message(self, *words: object) -> None:
        pass


@contextmanager
def webhook(keystore: Path | None = None) -> Iterator[ThreadingHTTPServer]:
    with ThreadingHTTPServer(("127.0.0.1", 0), WebhookHandler) as server:
        server.taken, server.ended = [], threading.Event()
        server.url = f"{'https' if keystore else 'http'}://127.0.0.1:{server.server_port}"
        if keystore:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(keystore)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.ended.set()
            server.shutdown()


def test_a_webhook_gets_alerts_and_redirects_are_not_followed(tmp_path: Path) -> None:
    late = state_after(tmp_path, LATE, LATE)
    with webhook() as server:
        for path, failure in (("take", None), ("moved", "302")):
            alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, f"{server.url}/{path}"), "here")
            alerts.update(late, None)
            assert (failure or "") in (deliver(alerts) or "")
            assert bool(alerts.error) == bool(failure)
        assert [alert["text"] for alert in server.taken] == ["g is 90 records behind"]


def test_a_webhook_with_a_company_ca_gets_alerts_once_that_is_trusted(tmp_path, monkeypatch):
    authority = plain_authority()
    (tmp_path / "ca.pem").write_text(authority.certificate)
    (tmp_path / "hook.pem").write_text(certificate_authority.issue(authority, "hooks", ["127.0.0.1"]))
    with webhook(tmp_path / "hook.pem") as server:
        alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, f"{server.url}/take"), "here")
        alerts.update(state_after(tmp_path, LATE, LATE), None)
        assert "set SSL_CERT_FILE to a file with its CA" in deliver(alerts)
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
        assert (deliver(alerts), len(server.taken)) == (None, 1)


def test_a_webhook_with_the_certificate_of_another_host_gets_no_advice_to_trust_its_ca(tmp_path, monkeypatch):
    authority = plain_authority()
    (tmp_path / "ca.pem").write_text(authority.certificate)
    (tmp_path / "hook.pem").write_text(certificate_authority.issue(authority, "hooks", ["other.example"]))
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    with webhook(tmp_path / "hook.pem") as server:
        alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, f"{server.url}/take"), "here")
        alerts.update(state_after(tmp_path, LATE, LATE), None)
        error = deliver(alerts)
    assert ("is not valid for '127.0.0.1'" in error, "SSL_CERT_FILE" in error) == (True, False)


class MailHandler(StreamRequestHandler):
    """A mail server (RFC 5321) that accepts every mail."""

    def handle(self) -> None:
        self.wfile.write(b"220 here\r\n")
        for line in self.rfile:
            word = line[:4].upper()
            if word == b"DATA":
                self.wfile.write(b"354 go on\r\n")
                self.server.taken.append(message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n"))))
            self.wfile.write(b"221 bye\r\n" if word == b"QUIT" else b"250 well\r\n")


@contextmanager
def mail_server() -> Iterator[TCPServer]:
    with TCPServer(("127.0.0.1", 0), MailHandler) as server:
        server.taken, server.address = [], f"127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def test_an_alert_is_sent_by_mail(tmp_path: Path) -> None:
    with mail_server() as server:
        mail = alerting.MailConfig(server.address, "kcli@here.example", ["ops@here.example"])
        text = LATE.replace(" g ", " g\x1b ")
        late = state_after(tmp_path, text, text)
        alerts = alerting.Alerting(alerting.AlertConfig((AlertRule("lag"),), 0, mail=mail), "production")
        alerts.update(late, None)
        assert deliver(alerts) is None
    (message,) = server.taken
    assert (message["to"], message["subject"]) == ("ops@here.example", "production: g  is 90 records behind")
    assert json.loads(message.get_payload(decode=True))["cluster"] == "production"


@pytest.mark.long
def test_a_running_monitor_reports_the_start_and_the_end_of_a_lag_by_webhook_and_by_mail(tmp_path: Path) -> None:
    rules = tmp_path / "alerts.yaml"
    with Broker(tmp_path / "broker") as broker, webhook() as hook, mail_server() as mail:
        rules.write_text(
            f"rules: [{{when: lag, above: 2}}]\nlasting: 0\nwebhook: {hook.url}/take\n"
            f"mail: {{server: '{mail.address}', from: kcli@here.example, to: [ops@here.example]}}\n"
        )
        create_topic(broker.bootstrap, "orders")
        produce(broker.bootstrap, "orders", [b"1", b"2", b"3"])
        options = ("--bootstrap-server", broker.bootstrap, "--interval", "1", "--alerts", str(rules))
        with connect(target.connection(broker.bootstrap, None)) as admin, running_monitor(tmp_path, *options):
            for count, offset in ((1, 0), (2, 3)):
                require(admin.alter_group_offsets({"g": {TopicPartition("orders", 0): CommittedOffset(offset)}})["g"])
                until(lambda count=count: min(len(hook.taken), len(mail.taken)) >= count, 60, "the alerts")
    assert [(alert["state"], alert["text"]) for alert in hook.taken] == [
        ("begun", "g is 3 records behind"),
        ("over", "Over: g is 3 records behind"),
    ]
    assert [json.loads(message.get_payload(decode=True)) for message in mail.taken] == hook.taken
