"""Slow responses: python -m tests.campaigns.bad_links.slow_responses [--only REGEX] [--sample].

Each line of the degraded cluster runs twice in virtual time: as it is, and with each response after the handshake
delayed by 3 s. A job must end in the same way. A view or a preview may say what is missing, but nothing false.
"""

import argparse
import logging
import os
import re
import sys
import tempfile
from pathlib import Path

from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.support.shards import add_shard_option


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="only the lines that match")
    parser.add_argument("--sample", action="store_true", help="only the lines of make smoke")
    add_shard_option(parser)
    arguments = parser.parse_args()
    CLOCK.install()
    for name in [name for name in os.environ if name.startswith("KCLI_")]:
        del os.environ[name]
    os.environ["COLUMNS"] = "1000"  # the rules compare whole sentences
    from tests.campaigns.bad_links import delayed_runs
    from tests.campaigns.degraded_cluster.runs import Stage
    from tests.campaigns.interrupted_changes.campaign import import_commands

    import_commands()
    logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
    lines = [
        line
        for line in arguments.shard.select(delayed_runs.LINES)
        if re.search(arguments.only, line.text) and (not arguments.sample or re.match(delayed_runs.SAMPLE, line.text))
    ]
    failed = 0
    with tempfile.TemporaryDirectory() as directory:
        stage = Stage(Path(directory))
        for line in lines:
            reports = [*delayed_runs.compare(stage, line)]
            failed += bool(reports)
            sys.stdout.write("\n    ".join([f"kcli {line.text}: {'FAILED' if reports else 'ok'}", *reports]) + "\n")
            sys.stdout.flush()
    sys.stdout.write(f"{len(lines)} lines, {failed} failed\n")
    return 1 if failed or not lines else 0


sys.exit(main())
