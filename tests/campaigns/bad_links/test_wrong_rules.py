"""A rule of --connect-to that leads to another broker. `releases.py` does the same on Apache Kafka 3.9."""

import pytest

from tests.campaigns.bad_links.releases import expect_wrong_rules_to_fail
from tests.campaigns.bad_links.site import linked_site
from tests.support.servers.link import Link


@pytest.mark.long
def test_commands_fail_and_name_the_rule(tmp_path):
    with linked_site(tmp_path, Link()) as site:
        site.output("topics --create --topic orders --replica-assignment 0,1")
        site.wait_for_metadata()
        expect_wrong_rules_to_fail(site)
