"""The two builds of kcli: the default one of this checkout, and the one that `make compiled` installs."""

import os
import sys
from pathlib import Path

from tests.support import ROOT
from tests.support.servers.broker import Broker

DEFAULT_KCLI = Path(sys.executable).with_name("kcli")
COMPILED_KCLI = ROOT / "build" / "compiled-venv" / "bin" / "kcli"


class CompiledBroker(Broker):
    def start_command(self) -> list[str]:
        return [str(COMPILED_KCLI.with_name("python")), "-m", "kcli_server", str(self.config)]

    def environment(self) -> dict[str, str]:
        return {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
