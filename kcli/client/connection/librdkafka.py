"""Translates credentials from librdkafka's configs, which Confluent Cloud and Aiven show for Python, Go and C.

sasl.mechanisms, sasl.username, sasl.password        a name and a password
ssl.ca.location                                      the certificate of the authority
ssl.certificate.location, ssl.key.location           a client certificate and its key
Source: CONFIGURATION.md of librdkafka.
"""

from collections.abc import Mapping

from kcli.client.connection import properties
from kcli.errors import ConfigurationError

JAAS = "sasl.jaas.config"
# The names of librdkafka's configs.
NAME = "sasl.username"
PASSWORD = "sasl.password"

SAME = {"sasl.mechanisms": "sasl.mechanism", "ssl.ca.location": "ssl.truststore.location"}
HELD = {"ssl.certificate.location": "ssl.keystore.certificate.chain", "ssl.key.location": "ssl.keystore.key"}


def to_kafka_configs(configs: Mapping[str, str]) -> dict[str, str]:
    """Translate librdkafka's config names to those of Kafka's Java client.

    If a config is set under both names, the librdkafka name is kept, to be rejected later as unknown. Raises
    ConfigurationError if the username or password is missing, or a file cannot be read.
    """
    translated = dict(configs)
    for their_name, our_name in SAME.items():
        if their_name in translated and translated.get(our_name, translated[their_name]) == translated[their_name]:
            translated[our_name] = translated.pop(their_name)
    for their_name, our_name in HELD.items():
        if their_name in translated and our_name not in translated:
            translated[our_name] = properties.read(translated.pop(their_name)).decode(errors="replace")
    if JAAS in translated or not translated.keys() & {NAME, PASSWORD}:
        return translated
    for name in (NAME, PASSWORD):
        if not translated.get(name):
            raise ConfigurationError(
                f"{name} is not set", f"{NAME} and {PASSWORD} must be set together, as in librdkafka."
            )
    translated[JAAS] = (
        f"LoginModule required username={_quoted(translated.pop(NAME))} password={_quoted(translated.pop(PASSWORD))};"
    )
    return translated


def _quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n").replace("\r", "\\r") + '"'
