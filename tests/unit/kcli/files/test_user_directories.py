import os
from pathlib import Path

import pytest

from kcli.errors import ConfigurationError
from kcli.files import user_directories


@pytest.fixture
def alone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Unset the XDG variables, and use a private home and temporary directory."""
    for name in ("XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "ann").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path / "ann"))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    return tmp_path


def test_user_directories_follow_the_xdg_specification(alone: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert user_directories.config_directory() == f"{alone}/ann/.config/kcli-kafka"
    assert user_directories.state_directory() == f"{alone}/ann/.local/state/kcli-kafka"
    monkeypatch.setenv("XDG_STATE_HOME", "/var/kcli")
    assert user_directories.state_directory() == "/var/kcli/kcli-kafka"


def test_relative_xdg_path_is_ignored(alone: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", "state")
    assert user_directories.state_directory() == f"{alone}/ann/.local/state/kcli-kafka"


@pytest.mark.parametrize("home", ["", "ann", "/no/such/place"])
def test_unusable_home_falls_back_to_a_fixed_private_temp_directory(
    alone: Path, monkeypatch: pytest.MonkeyPatch, home: str
) -> None:
    monkeypatch.setenv("HOME", home)
    assert user_directories.state_directory() == f"{alone}/kcli-{os.getuid()}/.local/state/kcli-kafka"
    assert (alone / f"kcli-{os.getuid()}").stat().st_mode & 0o777 == 0o700


def test_fallback_home_that_is_a_symlink_is_rejected(alone: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", "")
    (alone / f"kcli-{os.getuid()}").symlink_to(alone / "ann")
    with pytest.raises(ConfigurationError, match="belongs to another user") as caught:
        user_directories.state_directory()
    assert caught.value.advice == "Specify a writable directory: export XDG_STATE_HOME=/path/to/directory"
