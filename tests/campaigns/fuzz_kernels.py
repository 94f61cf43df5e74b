"""Fuzzes the compiled kernels with atheris, under AddressSanitizer.

    python -m tests.campaigns.fuzz_kernels --seconds 600

Each input also goes to the interpreted kernels, which must have the same results. They are the same source, so their
coverage guides the fuzzer. A failing input is saved in build/fuzz; to repeat it, pass its path.
"""

import argparse
import os
import subprocess
import sys
import sysconfig
from pathlib import Path
from random import Random

from kcli_protocol import kernels
from tests.support import ROOT, kernel_cases
from tests.support.thorough import FIRST_SEED

DIRECTORY = ROOT / "build" / "fuzz"
LIBRARIES = ROOT / ".cache" / "atheris"
SANITIZERS = ("-fsanitize=address,signed-integer-overflow,shift", "-fno-sanitize-recover=all")
FIRST_INPUTS = 200
MAX_INPUT_BYTES = 6000  # more than a small batch of `batch_kernel`


def compile_kernels() -> None:
    """Compile the C files that `make kernels` has written. The sanitizers' library comes from atheris."""
    for name in kernels.NAMES:
        source = f"{kernels.build_directory()}/{name}.c"
        compiled = DIRECTORY / f"{name}.o"
        options = ["-fPIC", "-g1", *SANITIZERS, "-I", sysconfig.get_path("include")]
        subprocess.run(["gcc", "-c", *options, source, "-o", compiled], check=True)
        subprocess.run(["gcc", "-shared", compiled, "-o", kernels.compiled_file(str(DIRECTORY), name)], check=True)


def write_first_inputs(corpus: Path) -> None:
    corpus.mkdir(parents=True, exist_ok=True)
    for seed in range(FIRST_SEED, FIRST_SEED + FIRST_INPUTS):
        (corpus / f"seed-{seed}").write_bytes(kernel_cases.random_input(Random(seed)))


def fuzz(arguments: list[str]) -> None:
    """Run libFuzzer in this process, which it ends."""
    import atheris

    compiled = kernel_cases.load(lambda name: kernels.compiled_file(str(DIRECTORY), name))
    interpreted = kernel_cases.interpreted()
    for module in interpreted:
        classes = [value for value in vars(module).values() if isinstance(value, type)]
        for owner in (module, *classes):
            for value in vars(owner).values():
                if getattr(value, "__globals__", None) is vars(module):
                    atheris.instrument_func(value)

    def compare(data: bytes) -> None:
        expected = kernel_cases.outcomes(interpreted, data)
        for name, outcome in kernel_cases.outcomes(compiled, data).items():
            assert outcome == expected[name], f"{name}: compiled {outcome!r}, interpreted {expected[name]!r}"

    atheris.Setup([sys.argv[0], *arguments], compare)
    atheris.Fuzz()


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.fuzz_kernels", description=__doc__)
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("input", nargs="?", help="Only repeat this input.")
    options = parser.parse_args()
    if not (LIBRARIES / "atheris").exists():
        subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", LIBRARIES, "atheris"], check=True)
    write_first_inputs(DIRECTORY / "corpus")
    compile_kernels()
    environment = os.environ | {
        "PYTHONPATH": str(LIBRARIES),
        "LD_PRELOAD": str(LIBRARIES / "asan_with_fuzzer.so"),
        "PYTHONMALLOC": "malloc",  # Python's own allocator would hide the ends of small objects
        "ASAN_OPTIONS": "detect_leaks=0",  # Python does not free everything at its exit
    }
    limits = [f"-max_total_time={options.seconds}", f"-max_len={MAX_INPUT_BYTES}", "-timeout=60"]
    arguments = [*limits, f"-seed={FIRST_SEED + 1}", f"-artifact_prefix={DIRECTORY}/", "-verbosity=0"]
    arguments += ["-print_final_stats=1", options.input or str(DIRECTORY / "corpus")]
    code = "import sys; from tests.campaigns.fuzz_kernels import fuzz; fuzz(sys.argv[1:])"
    return subprocess.run([sys.executable, "-c", code, *arguments], cwd=ROOT, env=environment, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
