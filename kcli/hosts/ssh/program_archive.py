"""The program to copy to hosts: kcli with all packages that it needs, or an archive of Apache Kafka.

Hosts need no package index: kcli runs from any directory there, through PYTHONPATH. Hosts with this machine's platform
get the locally installed packages. For another Python, CPU or C library, pip downloads the same versions as wheels.
"""

import hashlib
import importlib.util
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile
import zlib
from collections.abc import Iterator, Sequence
from importlib import metadata
from typing import IO, NamedTuple

import kcli
from kcli.errors import ConfigurationError, Failure
from kcli.files import documents
from kcli.hosts.ssh import host_packages
from kcli.hosts.ssh.remote.host_state import own_platform
from kcli_protocol import kernels

DISTRIBUTION = "kcli-kafka"
OWN_PACKAGES = ("kcli", "kcli_protocol", "kcli_schemas", "kcli_security", "kcli_server")
SCHEMAS = "kcli/schemas"
KERNEL_BUILDS = "kcli_protocol/records/compiled/"
EXCLUDED = frozenset({"__pycache__", "bin", "..", "tests", "test"})  # directories of packages that hosts do not need
OPTIONAL_PACKAGES = ("numpy",)  # brokers use them if they are installed
REQUIREMENT = re.compile(r"[A-Za-z0-9._-]+")
COMPRESSION_LEVEL = 1  # a quarter of the size within a second


class Program(NamedTuple):
    """kcli and its dependencies, to be packed for the hosts of one platform.

    name       contains the version, and a digest of the sources and packages
    made_for   the platform, as `kcli.hosts.ssh.remote.host_state.own_platform` returns it
    own_files  the files of kcli's packages: path in the archive, local path
    needed     the packages that kcli depends on
    below      the directory in the archive that contains everything
    """

    name: str
    made_for: str
    own_files: Sequence[tuple[str, str]]
    needed: Sequence[metadata.Distribution]
    below: str = ""

    def pack(self, file: IO[bytes]) -> None:
        """Write the program as a compressed archive. Raises Failure if pip cannot download a package."""
        with tarfile.open(fileobj=file, mode="w:gz", compresslevel=COMPRESSION_LEVEL) as archive:
            is_same_platform = host_packages.can_use(self.made_for, own_platform())
            for name, path in (*self.own_files, *_kernel_files(with_builds=is_same_platform)):
                archive.add(os.path.realpath(path), name, recursive=False)
            if is_same_platform:
                for name, path in _installed_files(self.needed):
                    archive.add(os.path.realpath(path), name, recursive=False)
            else:
                with tempfile.TemporaryDirectory() as directory:
                    _download(self.needed, self.made_for, directory)
                    archive.add(directory, "", filter=lambda entry: None if entry.name.endswith(".whl") else entry)


class Archive(NamedTuple):
    """An archive of Apache Kafka, and the name of the directory in it."""

    name: str
    path: str

    @property
    def below(self) -> str:
        return f"{self.name}/"

    def pack(self, file: IO[bytes]) -> None:
        with open(self.path, "rb") as archive:
            shutil.copyfileobj(archive, file)


def open_archive(path: str) -> Archive:
    """Find the directory in an archive of Apache Kafka. Raises Failure for any other file."""
    try:
        with tarfile.open(path, "r:gz") as archive:
            first = next(iter(archive))
    except OSError as error:
        raise Failure(f"Unable to read {path}: {error.strerror or error}.") from error
    except (tarfile.TarError, StopIteration, EOFError, zlib.error) as error:
        raise Failure(f"{path} is not an Apache Kafka archive: {error}") from error
    return Archive(first.name.removeprefix("./").partition("/")[0], path)


def programs_for(platforms: Iterator[str] | Sequence[str]) -> dict[str, Program]:
    """The program for each of these platforms. Raises ConfigurationError: this kcli is not installed as a package."""
    own_files = [file for package in OWN_PACKAGES for file in sorted(_source_files(package))]
    digest = hashlib.sha256()
    for name, path in own_files:
        with open(path, "rb") as file:
            digest.update(f"{name}\n".encode() + hashlib.file_digest(file, "sha256").digest())
    needed = _needed_packages()
    digest.update(f"{sys.implementation.cache_tag}\n".encode())
    digest.update("".join(f"{package.name} {package.version}\n" for package in needed).encode())
    programs = {}
    for platform in {*platforms}:
        platform_digest = digest.copy()
        platform_digest.update(b"" if host_packages.can_use(platform, own_platform()) else platform.encode())
        name = f"{kcli.__version__}-{platform_digest.hexdigest()[:8]}"
        programs[platform] = Program(name, platform, own_files, needed)
    return programs


def _installed_files(packages: Sequence[metadata.Distribution]) -> Iterator[tuple[str, str]]:
    """Yield the files of these installed packages, each as its name in the archive and its path on this machine."""
    for package in packages:
        for path in package.files or ():
            if EXCLUDED.isdisjoint(path.parts) and path.suffix != ".pyc":
                yield str(path), str(path.locate())


def _download(packages: Sequence[metadata.Distribution], platform: str, directory: str) -> None:
    """Download packages for another platform, and unpack them into a directory. Raises Failure."""
    options = host_packages.pip_options(platform)
    versions = [f"{package.name}=={package.version}" for package in packages]
    pip = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--dest", directory]
    result = subprocess.run([*pip, *options, *versions], capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if result.returncode:
        lines = result.stderr.strip().splitlines()
        reason = lines[-1] if lines else "no message"  # earlier errors only list the versions that pip has ignored
        raise Failure(
            f"pip finds no packages for {platform}: {reason.removeprefix('ERROR: ')}",
            "This machine needs pip and a package index. If a package has no wheel for the hosts' Python yet, install "
            f"python3.{host_packages.OLDEST_PYTHON_MINOR} there. Alternatively, run kcli hosts on a machine with the "
            "same platform as the hosts.",
        )
    for name in os.listdir(directory):
        if name.endswith(".whl"):
            with zipfile.ZipFile(os.path.join(directory, name)) as wheel:
                wheel.extractall(directory)


def _source_files(package: str) -> Iterator[tuple[str, str]]:
    """The files of one of our packages, from where it is imported: path in the archive, path here."""
    spec = importlib.util.find_spec(package)
    assert spec
    assert spec.origin
    for name, path in _files_below(os.path.dirname(spec.origin), package):
        if name == SCHEMAS:  # a text file, in a checkout without symbolic links
            yield from _files_below(str(documents.schema_directory()), SCHEMAS)
        elif not name.startswith(KERNEL_BUILDS):  # they are not in the digest, since no two compilers agree
            yield name, path


def _kernel_files(*, with_builds: bool) -> Iterator[tuple[str, str]]:
    """Yield the kernels' C files, which a host can compile, and perhaps their builds, as `_source_files` does."""
    directory = kernels.build_directory()
    for name in kernels.NAMES:
        paths = [f"{directory}/{name}.c", *([kernels.compiled_file(directory, name)] if with_builds else [])]
        for path in filter(os.path.exists, paths):
            yield f"{KERNEL_BUILDS}{os.path.basename(directory)}/{os.path.basename(path)}", path


def _files_below(root: str, root_in_archive: str) -> Iterator[tuple[str, str]]:
    for directory, _, names in os.walk(root, followlinks=True):
        if EXCLUDED.isdisjoint(os.path.relpath(directory, root).split(os.sep)):
            for name in names:
                path = os.path.join(directory, name)
                yield os.path.join(root_in_archive, os.path.relpath(path, root)), path


def _needed_packages() -> list[metadata.Distribution]:
    """Return the installed packages that kcli depends on, directly or indirectly, including optional packages."""
    packages: dict[str, metadata.Distribution] = {}
    queue = [DISTRIBUTION, *OPTIONAL_PACKAGES]
    while queue:
        name = re.sub(r"[-_.]+", "-", queue.pop()).lower()
        if name in packages:
            continue
        try:
            packages[name] = metadata.distribution(name)
        except metadata.PackageNotFoundError:
            if name == DISTRIBUTION:
                raise ConfigurationError(
                    f"{DISTRIBUTION} is not installed here as a package.", "Install it: pip install ."
                ) from None
            continue
        requirements = [text for text in packages[name].requires or () if "extra ==" not in text]
        queue += [match[0] for text in requirements if (match := REQUIREMENT.match(text))]
    return [packages[name] for name in sorted(packages) if name != DISTRIBUTION]
