import pytest

from tests.moves.stories import Story


@pytest.fixture
def story(tmp_path):
    return Story(tmp_path)
