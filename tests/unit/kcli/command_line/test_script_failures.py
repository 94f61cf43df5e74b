"""What tests/golden/failures cannot record: failures of the resolver and of TLS, and calls that only kcli has."""

import re
import socket

from kcli.command_line import kafka_scripts
from kcli.command_line.suggestions import failure_streams
from kcli.errors import BrokerError, Failure, NotAuthenticated, Unreachable
from kcli_protocol.errors import ErrorCode


def streams(call: str, failure: Failure) -> tuple[str, str]:
    with kafka_scripts.running(call.split()):
        out, err = failure_streams(failure)
    return out, re.sub(r"\[[\d :,-]+\] ", "", err)


def test_unknown_bootstrap_host_prints_kafkas_failed_to_create_admin_client_error() -> None:
    failure = Unreachable("No broker answers at kafka:9092: unknown host")
    failure.__cause__ = socket.gaierror()
    assert streams("kafka-topics.sh --list", failure) == (
        "",
        "Failed to create new KafkaAdminClient\n"
        "org.apache.kafka.common.KafkaException: Failed to create new KafkaAdminClient\n"
        "Caused by: org.apache.kafka.common.config.ConfigException: "
        "No resolvable bootstrap urls given in bootstrap.servers\n"
        "No broker answers at kafka:9092: unknown host",
    )


def test_tls_failure_reason_is_printed_after_kafkas_error_lines() -> None:
    reason = "TLS with kafka:9093 failed: certificate has expired"
    failure = NotAuthenticated(reason, exception="SslAuthenticationException", reason="SSL handshake failed")
    out, err = streams("kafka-topics --list", failure)
    assert out == "Error while executing topic command : SSL handshake failed"
    assert "ERROR org.apache.kafka.common.errors.SslAuthenticationException: SSL handshake failed\n" in err
    assert err.endswith(f"\n{reason}")


def test_all_names_of_a_kafka_script_print_the_same_failure_output() -> None:
    exists = BrokerError(ErrorCode.TOPIC_ALREADY_EXISTS, "Topic 'a' already exists.")
    expected = streams("kafka-topics.sh --create", exists)
    assert "TopicExistsException" in expected[1]
    for call in ("kafka-topics", "/opt/kafka/bin/kafka-topics.sh", "kafka-run-class.sh kafka.admin.TopicCommand"):
        assert streams(f"{call} --create", exists) == expected
    assert streams("topics --create", exists) == ("", "Topic 'a' already exists.")


def test_failure_is_not_printed_to_stdout_with_json_output() -> None:
    out, err = streams("kafka-acls.sh --list --output=json", BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED))
    assert (out, "ClusterAuthorizationException" in err) == ("", True)


def test_a_server_that_cannot_start_logs_only_on_standard_output() -> None:
    invalid = "server.properties:2: Invalid value x for configuration node.id: Not a number of type INT"
    out, err = streams("kafka-server-start.sh server.properties", Failure(invalid))
    assert out.splitlines()[0].endswith("] ERROR Exiting Kafka due to fatal exception (kafka.Kafka$)")
    assert (out.splitlines()[1], err) == (f"org.apache.kafka.common.config.ConfigException: {invalid}", "")


def test_failure_output_does_not_repeat_a_password() -> None:
    call = "kafka-configs.sh --alter --user ann --add-config SCRAM-SHA-256=[password=hunter2]"
    assert "hunter2" not in streams(call, BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED))[1]
