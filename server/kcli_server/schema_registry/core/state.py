"""RegistryState: the subjects, configs and modes that follow from the records of `_schemas`."""

import base64
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from uuid import UUID

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core import records, subject_names
from kcli_server.schema_registry.core.config import DEFAULT_CONFIG, READONLY_OVERRIDE, READWRITE, Config
from kcli_server.schema_registry.core.json_fields import Fields
from kcli_server.schema_registry.core.subject_names import DEFAULT_CONTEXT, GLOBAL_SCOPE
from kcli_server.schema_registry.core.versions import LATEST, Schema, Version, VersionKey

Index = dict[Hashable, dict[VersionKey, None]]  # the versions with some property, the oldest first


class RegistryState:
    """The registry's subjects, configs and modes. With `deleted=True`, methods include soft-deleted versions.

    configs, modes  by scope: a subject, a context (`:.test:`), or empty for the default context
    highest_ids     by context, including the ids of removed schemas
    lost_ids        by context: the highest ids of an earlier topic that was deleted
    """

    def __init__(self, highest_ids: Mapping[str, int] = {}, lost_ids: Mapping[str, int] = {}) -> None:
        self.configs: dict[str, Config] = {}
        self.modes: dict[str, str] = {}
        self.contexts = {DEFAULT_CONTEXT}
        self.highest_ids, self.lost_ids = dict(highest_ids), dict(lost_ids)
        self._subjects: dict[str, dict[int, Version]] = {}
        self._by_id: Index = {}
        self._by_guid: Index = {}
        self._by_reference: Index = {}
        # Maps this registry's serialization of a record key to the serializations that other registries wrote.
        self._other_spellings: dict[bytes, dict[bytes, None]] = {}

    # Reading

    def subjects(self) -> list[str]:
        """Return all subjects, sorted, including soft-deleted subjects."""
        return sorted(self._subjects)

    def has_subject(self, subject: str, *, deleted: bool = False) -> bool:
        return any(deleted or not version.deleted for version in self._subjects.get(subject, {}).values())

    def versions(self, subject: str, *, deleted: bool = False) -> list[Version]:
        """Return a subject's versions, oldest first."""
        versions = self._subjects.get(subject, {})
        return [versions[number] for number in sorted(versions) if deleted or not versions[number].deleted]

    def version(self, subject: str, number: int, *, deleted: bool = False) -> Version | None:
        """Return a version of a subject, or None. LATEST selects the last version that is not deleted."""
        if number == LATEST:
            return next(reversed(self.versions(subject)), None)
        version = self._subjects.get(subject, {}).get(number)
        return version if version is not None and (deleted or not version.deleted) else None

    def versions_with_id(self, context: str, schema_id: int) -> list[Version]:
        """Return the subject versions that use a schema id in `context`, including soft-deleted versions."""
        return self._listed(self._by_id, (context, schema_id))

    def versions_with_guid(self, guid: str) -> list[Version]:
        return self._listed(self._by_guid, guid)

    def versions_referring_to(self, key: VersionKey) -> list[Version]:
        return self._listed(self._by_reference, key)

    def _listed(self, index: Index, value: Hashable) -> list[Version]:
        return [self._subjects[subject][number] for subject, number in index.get(value, ())]

    def effective_config(self, scope: str) -> Config:
        config = DEFAULT_CONFIG
        for outer_scope in reversed(_scopes_around(scope)):
            config = config.overridden_by(self.configs.get(outer_scope, Config()))
        return config

    def effective_mode(self, scope: str) -> str:
        modes = [self.modes[outer_scope] for outer_scope in _scopes_around(scope) if outer_scope in self.modes]
        return READONLY_OVERRIDE if READONLY_OVERRIDE in modes else next(iter(modes), READWRITE)

    def completed(self, entries: Sequence[Entry]) -> list[Entry]:
        """Return the `_schemas` records in `entries`, plus the extra records that deletions need to survive compaction.

        Compaction compares key bytes, so each JSON formatting of a deleted key gets a tombstone. A record of the
        highest schema ids keeps deleted ids reserved. It also keeps compaction from removing the whole batch, from
        which the next write's producer id is derived.
        """
        removed_keys = [key for key, value in entries if value is None]
        tombstones = [Entry(spelling, None) for key in removed_keys for spelling in self._other_spellings.get(key, ())]
        return [*tombstones, *entries, *([records.of_highest_ids(self.highest_ids)] if removed_keys else [])]

    # Replaying

    def replay(self, entry: Entry, timestamp_ms: int, *, is_confirmed: bool = False) -> None:
        """Apply a record of `_schemas`. A record of an unknown type has no effect.

        is_confirmed  a node of this cluster wrote the record, and so has reported success to a client
        raises        ValueError, without any effect, if the record is malformed, or is unconfirmed and its id is taken
        """
        key = Fields.parse(entry.key, "The key")
        value = Fields.parse(entry.value, "The value") if entry.value else None  # Karapace's tombstones are empty
        scope = key.text("subject") or ""
        self._note_spelling(entry, key)
        match key.text("keytype"), value:
            case records.SCHEMA, None:
                self._remove(VersionKey(scope, key.required_number("version")))
            case records.SCHEMA, Fields() as fields:
                version = _read_version(VersionKey(scope, key.required_number("version")), fields, timestamp_ms)
                self._put(version if is_confirmed else self._with_free_id(version))
            case records.CONFIG, None:
                self.configs.pop(scope, None)
            case records.CONFIG, Fields() as fields:
                self.configs[scope] = Config().updated(fields)
            case records.MODE, None:
                self.modes.pop(scope, None)
            case records.MODE, Fields() as fields:
                self.modes[scope] = fields.required_text("mode")
            case records.DELETE_SUBJECT, Fields() as fields:
                self._delete_subject(scope, fields.required_number("version"))
            case records.CLEAR_SUBJECT, Fields():
                self._clear(scope)
            case records.CONTEXT, None:
                self.contexts -= {key.required_text("context")} - {DEFAULT_CONTEXT}
            case records.CONTEXT, Fields() as fields:
                self.contexts.add(fields.required_text("context"))
            case records.NOOP, Fields() as fields:
                self._note_ids(fields.number_map(records.HIGHEST_IDS))

    def _note_spelling(self, entry: Entry, key: Fields) -> None:
        own_key = records.own_spelling(key)
        if entry.value and own_key is not None and own_key != entry.key:
            self._other_spellings.setdefault(own_key, {})[entry.key] = None

    def _with_free_id(self, version: Version) -> Version:
        """Return the version, or raise ValueError if another version has the same id with a different schema text.

        Rewriting an existing version is allowed.
        """
        owners = self._by_id.get((version.context, version.id), {})
        if owners and version.key not in owners:
            subject, number = next(iter(owners))
            if self._subjects[subject][number].schema.text != version.schema.text:
                raise ValueError(f"The id {version.id} stands for another schema: version {number} of {subject}")
        return version

    def _put(self, version: Version) -> None:
        previous = self.version(*version.key, deleted=True)
        if previous is not None and (previous.id, previous.guid) != (version.id, version.guid):
            self._remove(version.key)
        self._subjects.setdefault(version.subject, {})[version.version] = version
        for index, value in self._index_entries(version):
            index.setdefault(value, {})[version.key] = None
        self._note_ids({version.context: version.id})

    def _remove(self, key: VersionKey) -> None:
        version = self._subjects.get(key.subject, {}).pop(key.version, None)
        if version is None:
            return
        if not self._subjects[key.subject]:
            del self._subjects[key.subject]
        for index, value in self._index_entries(version):
            del index[value][key]
            if not index[value]:
                del index[value]

    def _index_entries(self, version: Version) -> Iterator[tuple[Index, Hashable]]:
        yield self._by_id, (version.context, version.id)
        yield self._by_guid, version.guid
        for target in {reference.target(version.subject) for reference in version.schema.references}:
            yield self._by_reference, target

    def _delete_subject(self, subject: str, last_version: int) -> None:
        for version in self.versions(subject):
            if version.version <= last_version:
                self._put(replace(version, deleted=True))

    def _clear(self, scope: str) -> None:
        """Permanently remove the soft-deleted versions in a scope."""
        for subject in [subject for subject in self._subjects if subject_names.is_in_scope(subject, scope)]:
            for version in self.versions(subject, deleted=True):
                if version.deleted:
                    self._remove(version.key)

    def _note_ids(self, ids_by_context: Mapping[str, int]) -> None:
        for context, schema_id in ids_by_context.items():
            self.highest_ids[context] = max(self.highest_ids.get(context, 0), schema_id)


def _scopes_around(scope: str) -> tuple[str, ...]:
    """Return where to look up a subject's config and mode, in order: the subject, its context, then globally."""
    return scope, subject_names.join(subject_names.context_of(scope), ""), GLOBAL_SCOPE


def _read_version(key: VersionKey, value: Fields, timestamp_ms: int) -> Version:
    schema, md5 = Schema.read(value), value.text("md5")
    guid = schema.guid() if md5 is None else str(UUID(bytes=base64.b64decode(md5)))
    return Version(*key, value.required_number("id"), guid, schema, bool(value.flag("deleted")), timestamp_ms)
