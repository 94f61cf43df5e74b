from uuid import UUID

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol.ids import DirectoryId
from kcli_server.log import meta_properties
from kcli_server.log.meta_properties import MetaProperties, UnusableDirectory

DIRECTORY = DirectoryId(UUID("ade82318-dc64-dd39-658c-92ae942d2b76"))
KAFKA = """#
#Fri Nov 20 12:11:27 UTC 2026
node.id=0
directory.id=regjGNxk3TlljJKulC0rdg
version=1
cluster.id=8oKgTfwXTvOPGWGdX6gbcQ
"""


def test_files_of_kafka_are_read_and_written_unchanged() -> None:
    meta = meta_properties.parse(KAFKA)
    assert meta == MetaProperties("8oKgTfwXTvOPGWGdX6gbcQ", 0, DIRECTORY)
    assert meta_properties.format(meta, 1795176687000) == KAFKA


def test_version_0_is_read() -> None:
    """Version 0 is the ZooKeeper format: it uses broker.id, and every field is optional."""
    assert meta_properties.parse("version=0\nbroker.id=3\n") == MetaProperties(None, 3, None, 0)
    assert meta_properties.parse("") == MetaProperties(None, None, None, 0)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("version=1\nnode.id=1\n", "cluster.id was not found"),
        ("version=1\ncluster.id=c\n", "node.id was not found"),
        ("version=2\n", "Unknown meta.properties version number 2"),
        ("version=x\n", "Invalid meta.properties version string 'x'"),
        ("version=1\ncluster.id=c\nnode.id=one\n", "Unable to read node.id as a base-10 number"),
        ("version=1\ncluster.id=c\nnode.id=1\ndirectory.id=tooshort\n", "directory|byte|padding|base64"),
        ("version=1\ncluster.id=c\nnode.id=1\ndirectory.id=AAAAAAAAAAAAAAAAAAAAAQ\n", "reserved"),
        ("node.id=\\u00zz\n", "Malformed"),
    ],
)
def test_invalid_meta_properties_are_rejected_with_field_and_path(text: str, words: str) -> None:
    with pytest.raises(UnusableDirectory, match=words) as rejection:
        meta_properties.parse(text, "/data/meta.properties")
    assert "/data/meta.properties" in str(rejection.value)
    assert "\n" not in str(rejection.value)


@given(st.text(st.characters(max_codepoint=0xFFFF, exclude_categories=["Cs"]), min_size=1))
def test_any_cluster_id_round_trips_through_meta_properties(cluster_id: str) -> None:
    meta = MetaProperties(cluster_id, 5, DIRECTORY)
    assert meta_properties.parse(meta_properties.format(meta, 0)) == meta
