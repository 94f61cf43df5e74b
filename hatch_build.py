"""What is generated when kcli is built: the codecs of common messages and, on request, compiled modules.

hatchling calls the hook for wheels and editable installs; `make` runs this file when the codecs' sources have changed.
Without the written codecs, `kcli_protocol.codec` compiles each one at its first use, which takes milliseconds.

With KCLI_COMPILE=1, mypyc compiles the `compiled-modules` of pyproject.toml: docs/internals/compiled-build.md.
"""

import contextlib
import os
import shlex
import shutil
import sys
import sysconfig
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parent
TARGET = ROOT / "server" / "kcli_protocol" / "precompiled_codecs.py"
# The requests of commands about topics, configs and groups. Consumers and producers send those of the pipeline.
REQUESTS = (
    "Metadata", "DescribeTopicPartitions", "DescribeConfigs", "ListPartitionReassignments", "DescribeCluster",
    "FindCoordinator", "ListGroups", "DescribeGroups", "ConsumerGroupDescribe", "OffsetFetch", "ListOffsets",
    "CreateTopics", "DeleteTopics", "IncrementalAlterConfigs", "DescribeLogDirs", "ApiVersions",
)  # fmt: skip
# All compiled code is in one library, so that modules call one another directly. mypyc adds "__mypyc" to this name.
LIBRARY = "kcli_protocol.compiled"
# An isolated build has none of kcli's dependencies, and `make lint` checks the modules that are not compiled.
# Code that mypy wrongly considers unreachable would raise an error when it runs, so the build must fail instead.
MYPY_OPTIONS = ("--config-file=", "--ignore-missing-imports", "--follow-imports=silent", "--warn-unreachable")


def write_codecs() -> None:
    """Generate the module of precompiled request encoders and response decoders for common Kafka APIs.

    Each API is generated in the newest version that kcli supports.
    """
    sys.path[:0] = [str(ROOT), str(ROOT / "server")]
    from kcli.client.admin.api_codecs import codec as api_codec
    from kcli.client.pipeline.api_versions import VERSIONS
    from kcli_protocol import api, codec, decoder_generator, encoder_generator

    newest = {(api_codec(name).key, api_codec(name).newest) for name in REQUESTS}
    newest |= {(key, version) for key, (_, version) in VERSIONS.items()}
    functions = {}
    for key, version in sorted(newest):
        encoder = encoder_generator.encoder_source(api.request_struct(key, version))
        decoder = decoder_generator.decoder_source(api.response_struct(key, version))
        for function, source in (("encode", encoder), ("decode", decoder)):
            text = "\n".join(source.lines)
            name = codec.precompiled_name(function, text)
            functions[name] = text.replace(function, name, 1) + "\n"
    head = '"""Codecs of common messages, for `kcli_protocol.codec`. Written by hatch_build.py."""\n'
    new = TARGET.with_suffix(".new")
    new.write_text("\n\n".join((head, *functions.values())))
    os.replace(new, TARGET)  # in one step: other processes may be importing it


def is_compilation_requested() -> bool:
    value = os.environ.get("KCLI_COMPILE") or "0"
    if value not in ("0", "1"):
        sys.exit(f"KCLI_COMPILE is {value!r}.\nSet it to 1 for the compiled build, or to 0 for pure Python.")
    return value == "1"


def compilation_requirements() -> list[str]:
    """Return the build dependencies for compiled modules.

    mypy is pinned, because its generated C code differs between releases.
    """
    pins = (ROOT / "constraints.txt").read_text().splitlines()
    return [*(pin for pin in pins if pin.startswith("mypy==")), "setuptools>=70"]


def require_c_compiler() -> None:
    compiler = shlex.split(os.environ.get("CC") or sysconfig.get_config_var("CC") or "cc")[0]
    header = Path(sysconfig.get_path("include"), "Python.h")
    if shutil.which(compiler) is None:
        problem = f"a C compiler, but {compiler} was not found"
    elif not header.exists():
        problem = f"Python's C headers, but {header} does not exist"
    else:
        return
    sys.exit(
        f"KCLI_COMPILE=1 needs {problem}.\n"
        "Install a compiler and the headers (Debian: apt install gcc python3-dev), or unset KCLI_COMPILE."
    )


def compile_modules(modules: Sequence[str], packages: Sequence[str], directory: Path) -> dict[str, str]:
    """Compile modules in a copy of the packages. Return the path in the wheel for each file that was built.

    Nothing is built in the source tree, where Python would prefer a compiled module to its edited source.
    """
    from mypyc.build import mypycify
    from setuptools import Distribution

    for package in map(Path, packages):
        shutil.copytree(ROOT / package, directory / package.name, ignore=shutil.ignore_patterns("__pycache__"))
    paths = [module.replace(".", "/") + ".py" for module in modules]
    with contextlib.chdir(directory):
        extensions = mypycify([*MYPY_OPTIONS, *paths], opt_level="2", debug_level="0", group_name=LIBRARY)
        distribution = Distribution({"ext_modules": extensions})
        distribution.run_command("build_ext")
    build = distribution.get_command_obj("build_ext")
    return {str(directory / path): os.path.relpath(path, build.build_lib) for path in build.get_outputs()}


if __name__ == "__main__":
    write_codecs()
else:
    from hatchling.builders.hooks.plugin.interface import BuildHookInterface

    class BuildHook(BuildHookInterface[Any]):
        def dependencies(self) -> list[str]:
            return compilation_requirements() if self._compiles() else []

        def initialize(self, version: str, build_data: dict[str, Any]) -> None:
            write_codecs()
            if not self._compiles():
                return
            if version == "editable":
                sys.exit("An editable installation cannot be compiled.\nInstall without -e, or without KCLI_COMPILE.")
            require_c_compiler()
            self._workspace = tempfile.TemporaryDirectory(prefix="kcli-compile-")  # removed when the build ends
            modules = self.config["compiled-modules"]
            files = compile_modules(modules, self.build_config.packages, Path(self._workspace.name))
            build_data["force_include"].update(files)
            build_data.update(pure_python=False, infer_tag=True)

        def _compiles(self) -> bool:
            return self.target_name == "wheel" and is_compilation_requested()
