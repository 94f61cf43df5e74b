"""kcli metadata-shell: load the metadata, and run one command or the shell."""

from collections.abc import Sequence
from contextlib import suppress

from kcli.client.connection import target
from kcli.commands.metadata_shell.session import Session
from kcli.errors import FAILED, ConfigurationError, UsageError
from kcli.presentation import Presentation
from kcli.printing import print_message, print_result
from kcli.report import Report

REQUIRED = "argument --snapshot/-s is required"


def browse_metadata(
    presentation: Presentation, snapshot: str | None, directory: str | None, words: Sequence[str]
) -> Report:
    from kcli.server_files import metadata_image, metadata_tree  # the server's code, which --help does not need

    output = presentation.output
    if not words and output != "text":
        raise UsageError(
            f"--output {output} needs a command", "For example: kcli metadata-shell --output json tree /image"
        )
    read = metadata_image.load_directory
    path = directory
    if snapshot is not None:
        read = metadata_image.load_file
        path = snapshot
    if path is None:
        path = _latest_local()
        _print_source(path)
    if not words:
        print_result("Loading...")
    metadata = read(path)
    for problem in metadata.troubles:
        print_message(problem)
    root = metadata_tree.image_tree(metadata.image, metadata.unsaid)
    code = FAILED if metadata.troubles else 0
    if not words:
        from kcli.commands.metadata_shell import prompt

        prompt.run(root)
        return Report("", None, exit_code=code)
    result = Session(root).run(words)
    if output == "text":
        return Report(result.text, None, failed=bool(result.errors), exit_code=code)
    from kcli.commands.metadata_shell import json_data

    return Report("", json_data.of(root, words), tuple(result.errors), exit_code=code)


def _print_source(path: str) -> None:
    """Report that the local cluster's metadata log is being read, and whether other commands use another cluster."""
    from kcli.cluster import default_cluster

    print_message(f"This is the metadata log of the local cluster, in {path}.")
    with suppress(ConfigurationError):  # commands that connect report problems with the contexts
        current = target.connection(None, None)
        if not default_cluster.listens_at(current.bootstrap):
            print_message(f"Other commands currently use the cluster at {current.named}.")


def _latest_local() -> str:
    """Return the log directory of the local node with the newest metadata.

    Raises UsageError if there is no such node.
    """
    from kcli.cluster import local_cluster
    from kcli.server_files import metadata_image

    nodes = local_cluster.LocalCluster(local_cluster.default_path()).directories()
    logs = [
        log for node in nodes for directory in node.log_dirs if (log := metadata_image.metadata_directory(directory))
    ]
    if not logs:
        raise UsageError(
            REQUIRED, "Or specify a node's log directory with --directory DIR. The default is a local cluster."
        )
    return max(logs, key=metadata_image.last_written)
