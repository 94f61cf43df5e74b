"""The states of a cluster against all readers: python -m tests.campaigns.cluster_states [--only REGEX]."""

import argparse
import logging
import os
import re
import sys
import tempfile
from pathlib import Path

from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.support.shards import add_shard_option


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="only the states whose name matches")
    parser.add_argument("--without-advice", action="store_true", help="do not run the commands that are suggested")
    add_shard_option(parser)
    arguments = parser.parse_args()
    CLOCK.install()
    for name in [name for name in os.environ if name.startswith("KCLI_")]:
        del os.environ[name]
    os.environ["COLUMNS"] = "1000"  # the table has whole sentences
    from tests.campaigns.cluster_states import readers
    from tests.campaigns.cluster_states.simulated import SimulatedStage
    from tests.campaigns.cluster_states.states import STATES
    from tests.campaigns.interrupted_changes.campaign import import_commands

    import_commands()
    logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
    names = arguments.shard.select(name for name in STATES if re.search(arguments.only, name))
    with tempfile.TemporaryDirectory() as directory:
        failed = readers.play(SimulatedStage(Path(directory)), names, follows_advice=not arguments.without_advice)
    return 1 if failed or not names else 0


sys.exit(main())
