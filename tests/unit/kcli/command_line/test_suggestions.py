"""The cluster options in the command lines that kcli suggests."""

import click
import pytest

from kcli.command_line import suggestions


@pytest.mark.parametrize(
    ("config", "cluster"),
    [
        pytest.param("/dev/fd/5", "--context 'my prod'", id="run by the monitor"),
        pytest.param("a.properties", "--bootstrap-server b:1 --command-config a.properties", id="typed"),
    ],
)
def test_suggested_commands_show_the_context_option_instead_of_connection_options(
    monkeypatch, config: str, cluster: str
) -> None:
    monkeypatch.setenv(suggestions.SHOWN_OPTIONS, "--context 'my prod'")
    with click.Context(click.Command("kcli")):
        suggestions.use_cluster("b:1", config)
        assert suggestions.suggest_command("topics", "undo") == f"kcli topics undo {cluster}"
        assert suggestions.cluster_options(private=True) == ("--bootstrap-server", "b:1", "--command-config", config)


def test_a_cluster_that_only_a_pipe_has_named_gets_a_placeholder() -> None:
    with click.Context(click.Command("kcli")):
        suggestions.store_cluster_options(("--command-config", "/dev/fd/63"), is_typed=False)
        assert suggestions.suggest_command("topics", "undo") == "kcli topics undo --command-config FILE"
