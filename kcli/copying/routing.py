"""Decides in which target partitions the records of a copy go, and reports the keys whose order can change."""

from functools import cache

from kcli.copying import key_order, placement, plan, render, topics
from kcli.copying.clusters import CopyClusters
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.copying.risks import Risks
from kcli.records.ranges import key_hash


class Router:
    """Plans the routes of a copy. The methods raise Failure.

    partitioners  for each source topic whose keys can move, the partitioner that places them
    """

    def __init__(self, request: CopyRequest, clusters: CopyClusters, risks: Risks) -> None:
        self._request = request
        self._clusters = clusters
        self._risks = risks
        self._last_keys = cache(lambda topic: key_hash.last_keys(clusters.source, topic, request.rate))
        self.partitioners: dict[str, str] = {}
        self._topics_with_new_keys: set[str] = set()

    def route(self, source: str, target_partitions: int, earlier: CopyState | None) -> Route:
        target = self._request.names[source]
        configs = self._clusters.target_configs[target]
        route = Route(
            source=source,
            target=target,
            source_partitions=len(self._clusters.sources.topics[source].partitions),
            target_partitions=target_partitions,
            max_batch_bytes=plan.max_batch_bytes(configs),
            partitioner=self._clusters.producer_config.partitioner,
        )
        route = self._with_placement(route, earlier)
        for warning in topics.target_warnings(route, configs):
            self._risks.warn(warning)
        return route

    def moves_keys(self, route: Route) -> bool:
        """Return whether keys get other partitions. A run can find that out only when it meets a key's schema ID."""
        return route.by_key or (route.moves_new_keys and route.source in self._topics_with_new_keys)

    def note_new_keys(self, route: Route) -> None:
        if route.target_partitions > 1 and not route.by_key:
            self._topics_with_new_keys.add(route.source)
            self._risks.warn(render.new_keys(route))

    def check_key_order(self, copy_plan: CopyPlan) -> None:
        """Report the routes in which a key's records from several partitions can meet in one. Raises Failure."""
        for route in copy_plan.routes.values():
            ranges = route.ranges_among(copy_plan.ranges)
            if self.moves_keys(route) and key_order.can_change(
                self._clusters.source, route, ranges, self._request.rate
            ):
                is_loss = not copy_plan.is_resumed and (
                    plan.may_be_compacted(self._clusters.target_configs[route.target])
                    or key_order.has_order(self._last_keys(route.source), route.source_partitions)
                )
                report = self._risks.note_loss if is_loss else self._risks.warn
                report(render.key_order_can_change(route))

    def _with_placement(self, route: Route, earlier: CopyState | None) -> Route:
        """Return the route with the partitioner for the keys that move. Raises Failure."""
        request = self._request
        if route.target_partitions == 1 or not (route.by_key or request.registers_schemas):
            return route
        if earlier and placement.is_placed(route, earlier, has_all_partitions=not request.partitions):
            partitioner = placement.earlier_partitioner(route, earlier)
        elif (partitioner := request.partitioner or self._target_partitioner(route)) is None:
            source_hash = key_hash.recognize(self._last_keys(route.source), route.source_partitions)
            is_compacted = plan.may_be_compacted(self._clusters.target_configs[route.target])
            partitioner = placement.choose_partitioner(route, source_hash, is_compacted=is_compacted)
        route = placement.with_partitioner(route, partitioner)
        if partitioner is not None:
            self.partitioners[route.source] = partitioner
        if request.partitioner not in (None, route.partitioner) and (route.by_key or route.moves_new_keys):
            self._risks.warn(render.partitioner_ignored(route, str(request.partitioner)))
        return route

    def _target_partitioner(self, route: Route) -> str | None:
        """Return the partitioner of the target's producers, if its keys show it. Raises Failure."""
        if route.target not in self._clusters.targets.topics:
            return None
        with self._request.target.named_in_failures():
            keys = topics.readable_last_keys(self._clusters.target, route.target, self._request.rate)
        target_hash = key_hash.recognize(keys, route.target_partitions)
        return target_hash.partitioner if target_hash.is_convincing else None
