"""The file of contexts is read strictly, and replaced as a whole."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.client.connection import contexts
from kcli.client.connection.contexts import Contexts
from kcli.errors import ConfigurationError


@pytest.fixture
def config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "kcli-kafka").mkdir()
    return tmp_path / "kcli-kafka" / "config.toml"


def test_missing_config_file_gives_no_contexts_and_the_default_bootstrap(config: Path) -> None:
    assert (contexts.load(), contexts.cluster_source().bootstrap) == (Contexts(None, {}), contexts.DEFAULT_BOOTSTRAP)


def test_saved_contexts_are_loaded_unchanged(config: Path) -> None:
    known = Contexts('a "b".c\n', {'a "b".c\n': {"bootstrap-server": "x:1", "command-config": "/é\\"}, "☺😀\x7f": {}})
    contexts.save(known)
    assert contexts.load() == known
    assert contexts.cluster_source()[1:] == ("x:1", "/é\\", None, contexts.load().current, {}, None)
    contexts.save(Contexts(None, {}))
    assert contexts.load() == Contexts(None, {})


@pytest.mark.parametrize("release", ["3_0_0", "3_1_0"])
def test_the_contexts_of_each_release_are_saved_again_unchanged(config: Path, release: str) -> None:
    sample = Path(__file__).with_name(f"contexts_of_{release}.toml")
    sample.copy(config)
    contexts.save(contexts.load())
    assert config.read_text() == sample.read_text()


def test_a_stored_context_for_kubernetes_has_its_cluster_id(config: Path) -> None:
    Path(__file__).with_name("contexts_of_3_1_0.toml").copy(config)
    source = contexts.cluster_source("shop")
    assert ([*source.route_configs.values()], source.cluster_id) == (
        ["kubernetes://dev/kafka"],
        "t5pKxr9SSvCJPB3Mn8JJHg",
    )


def test_saving_contexts_keeps_a_symlinked_config_file_a_symlink(config: Path, tmp_path: Path) -> None:
    """Config files are often kept together in a separate directory."""
    config.symlink_to(tmp_path / "kept.toml")
    contexts.save(Contexts("a", {"a": {"bootstrap-server": "a:1"}}))
    assert config.is_symlink()
    assert contexts.load().current == "a"


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("current = ", "Cannot read "),
        ('current = "gone"', "the current context 'gone' is not in the file"),
        ("contexts = 5", "a context has bootstrap-server, command-config, schema-registry"),
        ("[contexts.x]\nbootstrap-server = 5", "a context has bootstrap-server, command-config, schema-registry"),
        ('[contexts.x]\nbootstrap = "a:1"', "a context has bootstrap-server, command-config, schema-registry"),
    ],
)
def test_invalid_contexts_file_is_reported(text: str, complaint: str, config: Path) -> None:
    config.write_text(text)
    with pytest.raises(ConfigurationError) as rejection:
        contexts.load()
    assert complaint in rejection.value.message


def test_contexts_path_that_is_a_directory_is_reported(config: Path) -> None:
    config.mkdir()
    with pytest.raises(ConfigurationError, match=r"Cannot read .*: Is a directory"):
        contexts.load()
    with pytest.raises(ConfigurationError, match=r"Cannot write .*: Is a directory"):
        contexts.save(Contexts(None, {}))


def test_concurrently_added_contexts_are_all_saved(config: Path) -> None:
    def add(at: int) -> None:
        with contexts.changing() as known:
            contexts.save(Contexts("c0", known.named | {"c0": {}, f"c{at}": {"bootstrap-server": f"h:{at}"}}))

    with ThreadPoolExecutor(8) as pool:
        [*pool.map(add, range(1, 41))]
    assert len(contexts.load().named) == 41


WHOLE = 'current = "b"\n\n[contexts.a]\nbootstrap-server = "a:1"\n\n[contexts."b c"]\ncommand-config = "/b"\n'


def test_repairing_a_corrupt_contexts_file_keeps_its_readable_contexts(config: Path) -> None:
    """Two writers at once left such a file."""
    text = f'current = "b c"\n{WHOLE.partition(chr(10))[2]}[contexts.a]\nbootstrap-server = "x:1"\ncommand-conf'
    config.write_text(text)
    repaired, lost, copy = contexts.repair()
    named = {"a": {"bootstrap-server": "x:1"}, "b c": {"command-config": "/b"}}
    assert (repaired, lost) == (Contexts("b c", named), ("command-conf",))
    assert contexts.load() == repaired
    assert copy is not None
    assert Path(copy).read_text() == text
    assert contexts.repair() == (repaired, (), None)


@given(st.data())
def test_any_corrupted_contexts_file_can_be_repaired(data: st.DataObject) -> None:
    text = bytearray(WHOLE.encode())
    for _ in range(data.draw(st.integers(1, 4))):
        at, end = sorted(data.draw(st.integers(0, len(text))) for _ in range(2))
        text[at : min(end, at + 20)] = data.draw(
            st.sampled_from([b"", b"\n", b'"', b"[", b"]", b"=", b"\\", b"\xff", b"\0", b"{"])
        )
    try:
        contexts.parse_contexts(bytes(text))
    except ValueError:
        salvaged, _ = contexts.read_corrupt(bytes(text))
        assert salvaged.current is None or salvaged.current in salvaged.named
        assert all({*configs} <= {*contexts.KEYS} for configs in salvaged.named.values())


def test_completion_offers_the_contexts_that_start_with_the_typed_text(config: Path) -> None:
    contexts.save(Contexts(None, {"prod-us": {}, "dev": {}, "prod-eu": {}}))
    assert contexts.complete_name(None, None, "pr") == ["prod-eu", "prod-us"]


def test_an_unreadable_file_fails_only_where_a_context_is_needed(config: Path) -> None:
    config.mkdir()
    assert (contexts.saved_names(), contexts.contexts_with("bootstrap-server")) == ([], {})
    with pytest.raises(ConfigurationError, match=r"config\.toml"):
        contexts.load()


def test_a_deeply_nested_file_is_reported(config: Path) -> None:
    config.write_text("a = " + "[" * 5000)
    with pytest.raises(ConfigurationError, match="nested too deeply"):
        contexts.load()
