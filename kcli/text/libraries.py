"""The message about optional libraries that are not installed."""

import importlib.util
import shlex
import sys
from collections.abc import Sequence

from kcli.errors import ConfigurationError


def missing_libraries(feature: str, libraries: Sequence[str]) -> ConfigurationError:
    """Return the error for missing optional libraries, with an install command.

    The command uses kcli's own interpreter, since the shell's pip may belong to another environment.
    """
    interpreter = shlex.quote(sys.executable)
    has_pip = importlib.util.find_spec("pip") is not None
    installer = f"{interpreter} -m pip install" if has_pip else f"uv pip install --python {interpreter}"
    noun, pronoun = ("library", "it") if len(libraries) == 1 else ("libraries", "them")
    return ConfigurationError(
        f"{feature} needs the {noun} {', '.join(libraries)}",
        f"Install {pronoun} with: {installer} {shlex.join(libraries)}",
    )
