import pytest

from kcli.errors import Failure
from kcli.hosts.ssh import host_packages

HERE = "cpython-311-linux-x86_64-glibc-2.36"


@pytest.mark.parametrize(
    ("host", "runs"),
    [
        (HERE, True),
        ("cpython-311-linux-x86_64-glibc-2.41", True),
        ("cpython-311-linux-x86_64-glibc-2.31", False),
        ("cpython-312-linux-x86_64-glibc-2.36", False),
        ("cpython-311-linux-aarch64-glibc-2.36", False),
        ("cpython-311-linux-x86_64-musl-1.2", False),
        ("pypy311-linux-x86_64-glibc-2.36", False),
    ],
)
def test_local_packages_are_reused_only_on_hosts_with_a_compatible_platform(host: str, runs: bool) -> None:
    assert host_packages.can_use(host, HERE) == runs


def test_pip_options_select_wheels_for_the_platform_of_the_remote_host() -> None:
    assert " ".join(host_packages.pip_options("cpython-313-linux-aarch64-glibc-2.18")) == (
        "--only-binary=:all: --implementation cp --python-version 3.13 "
        "--platform manylinux_2_18_aarch64 --platform manylinux_2_17_aarch64 --platform manylinux2014_aarch64"
    )
    assert host_packages.pip_options("cpython-312-linux-x86_64-musl-1.2")[5:] == [
        *("--platform", "musllinux_1_2_x86_64"),
        *("--platform", "musllinux_1_1_x86_64"),
        *("--platform", "musllinux_1_0_x86_64"),
    ]
    with pytest.raises(Failure, match="There are no packages for cpython-311-macosx-14"):
        host_packages.pip_options("cpython-311-macosx-14.0-arm64-musl-1.2")
