"""Reading a corrupt file ends promptly, with the readable part and an error that gives the file and the position."""

import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.cli import run
from tests.support.sample_data import segments
from tests.support.thorough import seeds

FIXTURES = Path(__file__).parents[3] / "fixtures" / "log"
STEM = "00000000000000000000"
DECODERS = ("offsets", "transaction-log", "cluster-metadata", "remote-log-metadata", "share-group-state")
CALLS = (
    ["--print-data-log"],
    ["--deep-iteration", "--skip-record-metadata"],
    ["--output", "json"],
    *([f"--{name}-decoder"] for name in DECODERS),
)
DIRECTORIES = ("plain", "txn", "mixed", "metadata", "groups", "remote", "old")
MAX_OUTPUT_BYTES = 2_000_000


@pytest.fixture(scope="module")
def sound(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("sound")
    segments.write(directory)
    for name in ("plain", "txn"):
        (directory / name).mkdir()
        for file in (FIXTURES / name).iterdir():
            (directory / name / file.name).write_bytes(file.read_bytes())
    return directory


def corrupt(data: bytes, rng: random.Random) -> bytes:
    """Flip, cut, repeat or leave out some bytes."""
    out = bytearray(data)
    for _ in range(rng.randint(1, 3)):
        at = rng.randrange(len(out) or 1)
        end = at + rng.randint(1, 80)
        match rng.randrange(6):
            case 0:
                del out[at:]
            case 1:
                out[at:at] = out[at:end]
            case 2:
                del out[at:end]
            case _ if out:
                out[at] = rng.choice((0, 127, 128, 255, out[at] ^ 1 << rng.randrange(8)))
    return bytes(out)


def copies(sound: Path, directory: Path, rng: random.Random) -> Iterator[Path]:
    """Copy the files of a random fixture directory, corrupt one copy, and yield the copies, the corrupt one first."""
    files = sorted((sound / rng.choice(DIRECTORIES)).iterdir())
    chosen = rng.choice([file for file in files if file.stat().st_size])
    for file in (chosen, *files):
        data = file.read_bytes()
        if not (directory / file.name).exists():
            (directory / file.name).write_bytes(corrupt(data, rng) if file == chosen else data)
        yield directory / file.name


@pytest.mark.parametrize("seed", seeds(24, thorough=120))
def test_dump_log_reports_a_corrupt_file_without_a_traceback(
    seed: int, sound: Path, tmp_path: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    rng = random.Random(seed)
    file, *_ = copies(sound, tmp_path, rng)
    before = {path.name: path.read_bytes() for path in tmp_path.iterdir()}
    code = run(["dump-log", "--files", str(file), *rng.choice(CALLS)])
    out, err = capfdbinary.readouterr()
    assert code in (0, 1)
    assert len(out) + len(err) < MAX_OUTPUT_BYTES
    assert b"Traceback" not in err
    if code:
        assert file.name.encode() in err or b"offset" in err
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == before


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_log_explain_and_diff_survive_corrupt_files(
    seed: int, sound: Path, tmp_path: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    rng = random.Random(seed)
    list(copies(sound, tmp_path, rng))
    place = rng.choice((str(rng.randrange(120)), f"@{segments.NOW + rng.randrange(-9, 50_000)}"))
    assert run(["log", "explain", str(tmp_path), place]) in (0, 1)
    assert run(["log", "diff", str(tmp_path), str(sound / rng.choice(DIRECTORIES))]) in (0, 1, 2)
    assert b"Traceback" not in capfdbinary.readouterr().err


def test_a_missing_index_of_an_existing_segment_is_explained(
    sound: Path, tmp_path: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    (tmp_path / f"{STEM}.log").write_bytes((sound / "plain" / f"{STEM}.log").read_bytes())
    assert run(["dump-log", "--files", f"{tmp_path}/{STEM}.index"]) == 1
    assert capfdbinary.readouterr().err.decode() == (
        f"Invalid max index size: -1\nThere is no file {tmp_path}/{STEM}.index.\n"
        "A running kcli server writes the indexes of a new segment with a short delay.\n"
    )
