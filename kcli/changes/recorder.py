"""The journal entry of one change: the intention before the first request, and the outcome after the last."""

from collections.abc import Collection, Mapping
from typing import Generic

from kcli.changes.journal import ChangeEntry
from kcli.changes.outcomes import DONE, UNKNOWN
from kcli.changes.resources import ClusterResources, Key, Resources, TopicIds, Value
from kcli.client.model import ZERO_ID


class Recorder(Generic[Key, Value]):
    """Records nothing if the resources have no journal, or the change no `action`.

    A command that repeats an unfinished one takes over its former values, and replaces its entry when it is done. So
    one undo reverts both.
    """

    def __init__(
        self, resources: Resources[Key, Value], action: str | None, topic_ids: TopicIds, undoes: str | None
    ) -> None:
        self._resources = resources
        self._action = action
        self._topic_ids = {name: topic_id for name, topic_id in topic_ids.items() if topic_id != ZERO_ID}
        self._undoes = undoes
        self._former: Mapping[Key, Value] = {}
        self._new: Mapping[Key, Value] = {}
        self._repeated: str | None = None
        self.entry: str | None = None

    def write_intention(self, former: Mapping[Key, Value], new: Mapping[Key, Value]) -> None:
        resources = self._resources
        journal = self._resources.journal
        if journal is None or self._action is None or not isinstance(resources, ClusterResources):
            return
        cluster_id = resources.admin.cluster_id()
        self._former = {key: former[key] for key in new if key in former}
        self._new = new
        if unfinished := journal.last_unfinished(cluster_id):
            self._take_over(unfinished)
        if (fields := resources.to_entry(self._former, new)) is not None:
            ids = {"topic_ids": self._topic_ids} if self._topic_ids else {}
            self.entry = journal.add(cluster_id, self._action, **fields, **ids, undoes=self._undoes, outcome=UNKNOWN)

    def _take_over(self, unfinished: ChangeEntry) -> None:
        if (unfinished.what, unfinished.undoes, unfinished.topic_ids) != (self._action, self._undoes, self._topic_ids):
            return
        former, new = self._resources.from_entry(unfinished)
        if new and new.items() <= self._new.items():
            made = [key for key in new if key in self._former and self._is_made(key)]
            self._former = {**self._former, **{key: former[key] for key in made if key in former}}
            self._repeated = unfinished.id

    def _is_made(self, key: Key) -> bool:
        return self._resources.matches(key, self._former[key], self._new[key])

    def write_outcome(self, outcome: str, possibly_made: Collection[Key]) -> None:
        """Keep only the keys that were not rejected. Without any, there is no entry."""
        journal = self._resources.journal
        if journal is None or self.entry is None:
            return
        former = {key: value for key, value in self._former.items() if key in possibly_made}
        new = {key: value for key, value in self._new.items() if key in possibly_made}
        fields = self._resources.to_entry(former, new) if new else None
        if fields is None:
            journal.forget(self.entry)
            self.entry = None
            return
        journal.complete(self.entry, **fields, outcome=outcome)
        if outcome == DONE:
            journal.forget(self._repeated)
