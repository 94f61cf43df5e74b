"""kcli configs diff --other-context without an entity."""

from kcli.commands.configs.cluster_diff import diff_topics
from tests.support.fake_admin.world import Script
from tests.support.project.schemas import output_schema, validate


def cluster(directory, *lines):
    script = Script(directory)
    for line in ("broker 1", "topic orders 1:1:1", "topic pays 1:1:1", *lines):
        script(line)
    return script.world


def test_all_topics_are_compared_and_an_inherited_difference_is_shown_once(tmp_path):
    here = cluster(tmp_path, "topic old 1:1:1", "set orders retention.ms=1000", "default min.insync.replicas=2")
    staging = cluster(tmp_path, "topic new 1:1:1", "topic __consumer_offsets 1:1:1", "set orders retention.ms=2000")
    report = diff_topics(here, staging, "staging")
    assert report.text.splitlines() == [
        "TOPIC                  SETTING              HERE  STAGING",
        "(default of 2 topics)  min.insync.replicas  2     1",
        "orders                 retention.ms         1000  2000",
        "",
        "2 topics compared, 0 with the same settings.",
        "Listed only in this cluster: old",
        "Listed only in staging: new",
    ]
    validate(report.data, output_schema("configs diff"))


def test_equal_clusters_get_one_line(tmp_path):
    report = diff_topics(cluster(tmp_path), cluster(tmp_path), "staging")
    assert report.text == "2 topics compared, 2 with the same settings.\n"
