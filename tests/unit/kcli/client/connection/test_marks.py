"""Which read-only or protected mark applies to a cluster."""

from itertools import chain
from pathlib import Path

import pytest

from kcli.client.connection import contexts
from kcli.client.connection.marks import PROTECTED, READ_ONLY, Mark, applicable_mark, stored_marks
from kcli.client.connection.properties import parse_addresses
from kcli.client.connection.registry_configs import RegistryIdentity

ADDRESS, OTHER_ADDRESS = ("kafka-1", 9092), ("10.0.0.1", 9092)
PROD = Mark(READ_ONLY, "prod", "id-1", (ADDRESS,))
ADMIN = PROD._replace(level=PROTECTED, context="admin")


def fail_if_called():
    pytest.fail("the cluster was asked for its id")


def test_read_only_check_requests_the_cluster_id_only_when_it_is_needed():
    assert applicable_mark([], None, [ADDRESS], fail_if_called) is None
    assert applicable_mark([PROD], "prod", [ADDRESS], fail_if_called) == PROD
    assert applicable_mark([PROD._replace(cluster_id=None)], None, [OTHER_ADDRESS], fail_if_called) is None


def test_read_only_env_var_beats_the_selected_context_which_beats_other_contexts():
    variable = Mark(READ_ONLY, None)
    assert applicable_mark([ADMIN, PROD, variable], "admin", [ADDRESS], fail_if_called) == variable
    assert applicable_mark([ADMIN, PROD], "admin", [ADDRESS], fail_if_called) == ADMIN
    assert applicable_mark([ADMIN, PROD], "unmarked", [OTHER_ADDRESS], lambda: "id-1") == PROD


def test_read_only_context_does_not_apply_to_another_cluster_id_at_its_address():
    assert applicable_mark([PROD], None, [ADDRESS], lambda: "id-2") is None
    assert applicable_mark([PROD], None, [ADDRESS], lambda: None) == PROD


@pytest.mark.parametrize(
    ("text", "encoding", "marks"),
    [
        ("", "utf-8", []),
        ('protection = "protected"', "utf-16", [Mark(PROTECTED, "prod", None, (ADDRESS,))]),
        ('protection = "readonly"', "utf-8", [Mark(READ_ONLY, "prod", None, (ADDRESS,))]),
        ('damaged\nprotection = "read-only"\ncluster-id = "id-1"', "utf-8", [PROD]),
    ],
)
def test_marks_are_read_from_config_files_in_any_form_and_encoding(text, encoding, marks, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = Path(contexts.path())
    path.parent.mkdir()
    path.write_text(f'[contexts.prod]\nbootstrap-server = "kafka-1:9092"\n{text}\n', encoding)
    assert stored_marks() == marks


REGISTRY = PROD._replace(registries=frozenset({"http://127.0.0.1:80", "https://registry.invalid/prod"}))


@pytest.mark.parametrize(
    ("url", "cluster_id", "mark"),
    [
        ("http://LOCALHOST/", None, REGISTRY),
        ("http://user:secret@127.1:80", None, REGISTRY),
        ("https://registry.invalid.:443/prod", None, REGISTRY),
        ("http://localhost:8082", "id-1", REGISTRY),
        ("http://localhost:8082", "id-2", None),
        ("https://registry.invalid/test", None, None),
    ],
)
def test_schema_registry_is_matched_to_a_read_only_context_by_url_or_cluster_id(url, cluster_id, mark):
    registry = RegistryIdentity((url,), lambda: cluster_id)
    assert applicable_mark([REGISTRY], "dev", [OTHER_ADDRESS], lambda: "id-2", registry) == mark


def test_only_a_context_of_the_same_cluster_can_override_a_read_only_schema_registry():
    registry = RegistryIdentity(("http://127.0.0.1",), lambda: None)
    staging = Mark(PROTECTED, "staging", "id-2", (OTHER_ADDRESS,))
    assert applicable_mark([staging, ADMIN, REGISTRY], "staging", [OTHER_ADDRESS], fail_if_called, registry) == REGISTRY
    assert applicable_mark([staging, ADMIN, REGISTRY], "admin", [ADDRESS], fail_if_called, registry) == ADMIN


@pytest.mark.parametrize(("bootstrap", "addresses"), [("kafka-1:9092", (ADDRESS,)), ("no port", ())])
def test_a_mark_has_the_addresses_of_its_contexts_client_properties(bootstrap, addresses, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    path = tmp_path / "prod.properties"
    path.write_text(f"bootstrap.servers={bootstrap}")
    contexts.save(contexts.Contexts(None, {"prod": {"command-config": str(path), "protection": READ_ONLY}}))
    assert stored_marks() == [Mark(READ_ONLY, "prod", None, addresses)]


SPELLINGS = (
    (":1", "LocalHost.:1", "127.0.0.1:1", "::1:1", "[::1%lo]:1", "::ffff:127.0.0.1:1", ":::1", "IN-HOUSE://0.0.0.0:1"),
    ("[2001:db8::a]:1", "2001:DB8:0:0:0:0:0:A:1"),
    ("kafka:1", "[Kafka]:01"),
    ("127.0.0.2:1", "127.2:1"),
    (":2",),
)


@pytest.mark.parametrize("spellings", SPELLINGS)
def test_a_mark_without_a_cluster_id_covers_every_spelling_of_its_address_and_no_other(spellings):
    for marked in spellings:
        mark = Mark(PROTECTED, "prod", None, parse_addresses(marked))
        typed = chain.from_iterable(SPELLINGS)
        covered = [text for text in typed if applicable_mark([mark], None, parse_addresses(text), fail_if_called)]
        assert covered == [*spellings]
