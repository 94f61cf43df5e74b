"""An error about a value from a config provider shows the placeholder, since the value may be a misplaced secret."""

import pytest

from tests.support.servers.broker import Broker, kcli

PROVIDER = {
    "config.providers": "env",
    "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
}
KEY = f"-----BEGIN PRIVATE KEY-----\n{'\n'.join(f'c2VjcmV0{line}' + 'x' * 55 for line in range(5))}\n"


@pytest.mark.parametrize(
    ("config", "value"),
    [
        ("ssl.keystore.location", KEY),
        ("bootstrap.servers", KEY),
        ("security.protocol", "c2VjcmV0"),
        ("ssl.enabled.protocols", "c2VjcmV0, c2VjcmV0+"),
        ("request.timeout.ms", "c2VjcmV0"),
    ],
    ids=lambda text: text[:21],
)
def test_a_client_shows_the_placeholder(config, value, broker, tmp_path):
    configs = PROVIDER | {"bootstrap.servers": broker.bootstrap, "security.protocol": "SSL", config: "${env:KEY}"}
    (tmp_path / "client").write_text("".join(f"{name}={text}\n" for name, text in configs.items()))
    result = kcli("topics", "list", "--debug", "--command-config", str(tmp_path / "client"), KEY=value)
    output = (result.stdout + result.stderr).decode()
    assert "${env:KEY}" in output
    assert "c2vjcmv0" not in output.lower()


@pytest.mark.parametrize(
    ("config", "value", "lines"),
    [
        (
            "security.protocol",
            "SASL",
            ["security.protocol: ${env:KEY} is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"],
        ),
        (
            "ssl.enabled.protocols",
            "TLSv1",
            ["ssl.enabled.protocols=${env:KEY} leaves no TLS version", "Choose from TLSv1.2, TLSv1.3."],
        ),
        ("ssl.cipher.suites", "A1B2, C3D4", ["ssl.cipher.suites: OpenSSL supports none of ${env:KEY}"]),
        (
            "ssl.keystore.location",
            KEY,
            [
                "Cannot use the TLS files ${env:KEY}: this is PEM text, but a location must be the path of a file",
                "Put PEM text into ssl.keystore.key, ssl.keystore.certificate.chain or ssl.truststore.certificates.",
            ],
        ),
    ],
    ids=["protocol", "version", "cipher suites", "key"],
)
def test_an_error_says_what_is_valid(config, value, lines, broker):
    configs = PROVIDER | {"security.protocol": "SSL", config: "${env:KEY}"}
    options = [f"--command-property={name}={text}" for name, text in configs.items()]
    output = kcli("topics", "list", "-b", broker.bootstrap, *options, KEY=value).stderr.decode()
    assert output.splitlines()[: len(lines)] == lines


@pytest.mark.parametrize("command", ["server-start", "storage info -c"])
def test_a_server_shows_the_placeholder(command, tmp_path):
    node = Broker(tmp_path, PROVIDER | {"num.partitions": "${env:KEY}"})
    node.write_config()
    result = kcli(*command.split(), str(node.config), KEY=KEY)
    output = (result.stdout + result.stderr).decode()
    assert "${env:KEY}" in output
    assert "c2VjcmV0" not in output


@pytest.mark.parametrize("config", ["acks", "interceptor.classes"])
def test_a_producer_shows_the_placeholder(config, broker):
    options = [f"--command-property={name}={text}" for name, text in (PROVIDER | {config: "${env:KEY}"}).items()]
    output = kcli("produce", "orders", "-b", broker.bootstrap, *options, KEY=KEY).stderr.decode()
    assert "${env:KEY}" in output
    assert "c2VjcmV0" not in output
