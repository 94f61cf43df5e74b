"""What a context's placement rules mean for the plan of a manifest. No replica is moved for their sake."""

from kcli.client.admin import Admin
from kcli.command_line import suggestions
from kcli.errors import few_of
from kcli.manifests import replicas
from kcli.manifests.model import REPLICAS, TOPICS, Manifest, Plan, Step
from kcli.reassignments.topic_placement import UnmetRule, placement_of

PLACING_STEPS = (Step.CREATE_TOPICS, Step.ADD_PARTITIONS)


def with_placement(admin: Admin, plan: Plan, manifest: Manifest) -> Plan:
    """Add which topics the rules will place, which partitions break them, and the factors that contradict them.

    Raises Failure if the rules cannot be read.
    """
    topics = {resource.name: fields for resource, fields in manifest.resources.items() if resource.section == TOPICS}
    placement = placement_of(admin, topics.keys())
    if placement is None:
        return plan

    def ruled_topics(*steps: Step) -> set[str]:
        return {change.resource.name for change in plan.changes if change.step in steps} & placement.rules.keys()

    notes = list[str]()
    rejections = list[str]()
    declared_factors = {name: int(topics[name][REPLICAS]) for name in placement.rules if REPLICAS in topics[name]}
    with_new_factor = ruled_topics(Step.CREATE_TOPICS, *replicas.STEPS)
    for name, factor in sorted(declared_factors.items()):
        try:
            placement.check_factor(name, factor)
        except UnmetRule as contradiction:
            (rejections if name in with_new_factor else notes).append(". ".join(contradiction.lines))
    if placed := ruled_topics(*PLACING_STEPS):
        notes.append(f"The new partitions of {few_of(sorted(placed))} are placed by {placement.origin}.")
    # A change of the factor also moves the misplaced replicas of its topic.
    misplaced = placement.misplaced(topics.keys() - with_new_factor, fixed_factors=declared_factors)
    if misplaced:
        notes.append(f"In violation of {placement.origin}: {few_of([*map(str, misplaced)])}.")
        notes.append(f"apply does not move them. To preview that: {suggestions.suggest_command('reassign', 'place')}")
    return plan._replace(
        notes=(*plan.notes, *notes), rejections=(*plan.rejections, *rejections), misplaced=tuple(misplaced)
    )
