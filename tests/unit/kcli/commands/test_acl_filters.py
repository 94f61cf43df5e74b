"""Many filters of `acls --remove` share their requests."""

import random

import pytest

from kcli.client.model.acls import Acl, AclEntry, AclRemoval, ResourcePattern
from kcli.commands.acls.resources import AclFilters
from tests.support.fake_admin.world import World
from tests.support.thorough import seeds


def random_acl(rng, matches=("LITERAL", "PREFIXED")):
    name = rng.choice(["*", *(f"t{number}" for number in range(15))])
    pattern = ResourcePattern(rng.choice(["TOPIC", "GROUP"]), name, rng.choice(matches))
    principal = rng.choice(["User:ann", "User:bob", "User:*"])
    return Acl(pattern, AclEntry(principal, "*", rng.choice(["READ", "DELETE"]), "ALLOW"))


@pytest.mark.parametrize("seed", seeds(4, thorough=40))
def test_filters_match_the_same_acls_together_as_one_by_one(seed):
    rng, cluster = random.Random(seed), World()
    cluster.acls = {random_acl(rng) for _ in range(150)}
    typed = (random_acl(rng, ("LITERAL", "PREFIXED", "ANY", "MATCH")) for _ in range(100))
    removals = [AclRemoval(acl.pattern, rng.choice([acl.entry, acl.entry, None])) for acl in typed]
    filters = AclFilters(cluster)
    assert filters.read(removals) == {removal: filters.read([removal])[removal] for removal in removals}


def test_many_resources_need_one_request_for_each_principal():
    rng, cluster = random.Random(1), World()
    AclFilters(cluster).read([AclRemoval(*random_acl(rng)) for _ in range(100)])
    assert cluster.requests == ["describe_acls"] * 3
