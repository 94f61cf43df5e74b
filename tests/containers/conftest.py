"""All tests share one image, because it takes a minute to build."""

from collections.abc import Iterator

import pytest

from tests.support import ROOT
from tests.support.machines.image import Engine, engine


@pytest.fixture(scope="session")
def docker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with engine(tmp_path_factory.mktemp("docker")) as running:
        running.build(ROOT)
        yield running
