import pytest

from tests.campaigns.reassignments.stories import Story


@pytest.fixture
def story(tmp_path):
    return Story(tmp_path)
