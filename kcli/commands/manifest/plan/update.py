"""Updates a manifest for `export --update`. Values that match the cluster keep their spelling and position."""

from collections.abc import Mapping

from kcli.commands.manifest.plan.document import Document, Value, Writer
from kcli.manifests import kinds
from kcli.manifests.kinds import KINDS, title
from kcli.manifests.kinds.features import ALL_FEATURES
from kcli.manifests.kinds.topics import NEVER_EXTRA
from kcli.manifests.model import ACLS, FEATURES, TOPICS, UNSPECIFIED, USERS, Manifest, Resource, State
from kcli.manifests.notation import acl_sentences
from kcli.manifests.plan import layers


class Update:
    """Updates a manifest to match the cluster. After `document` is called, `notes` lists what was not updated."""

    def __init__(
        self, manifest: Manifest, state: State, environment: Mapping[str, str], releases: Mapping[str, int]
    ) -> None:
        self._manifest = manifest
        self._state = state
        self._environment = environment
        self._writer = Writer(state, manifest.defaults, releases)
        self.notes = list[str]()

    def document(self, written: Mapping[str, Value]) -> Document:
        """Return a copy of the parsed manifest `written`, updated to match the cluster's current state."""
        document = dict(written)
        for section in KINDS:
            old = _mapping(written.get(section))
            new = self._fields(ALL_FEATURES, old) if section == FEATURES else self._section(section, old)
            if new:
                document[section] = new
            elif old:
                del document[section]
        return document

    def _section(self, section: str, written: Mapping[str, Value]) -> dict[str, Value]:
        entries = dict[str, Value]()
        for key, value in written.items():
            resource = Resource(section, KINDS[section].name_of(layers.expand(key, self._environment)))
            if resource in self._state:
                is_acls = section == ACLS
                new = self._acls(resource, value) if is_acls else self._fields(resource, _mapping(value))
                entries[key] = value if not new and not value else new
            elif section != TOPICS and not self._manifest.resources[resource]:
                entries[key] = value
        for resource in sorted(self._state.keys() - self._manifest.resources.keys()):
            if resource.section == section and kinds.is_managed(self._manifest.scope, resource):
                entries[self._writer.key(resource)] = self._writer.resource(resource)
        return entries

    def _acls(self, resource: Resource, written: Value) -> Value:
        current = self._state[resource].keys()
        staying = list[Value]()
        covered = set[str]()
        if current == self._manifest.resources[resource].keys():
            return written
        for sentence in written if isinstance(written, list) else [written] if written else []:
            acls = acl_sentences.parse(resource.name, layers.expand(str(sentence), self._environment))
            if (sentences := {*map(acl_sentences.sentence_of, acls)}) <= current:
                staying.append(sentence)
                covered |= sentences
        return [*staying, *map(layers.escape, acl_sentences.join(current - covered))]

    def _fields(self, resource: Resource, written: Mapping[str, Value]) -> dict[str, Value]:
        section = resource.section
        desired = self._manifest.resources.get(resource, {})
        kind = KINDS[section]
        keys = {kind.field_of(layers.expand(key, self._environment)): key for key in written}
        defaults = self._manifest.defaults if section == TOPICS else {}
        fields = dict(written)
        added = (field for field in self._state.get(resource, {}) if field not in NEVER_EXTRA and section != FEATURES)
        for field in dict.fromkeys([*desired, *added]):
            current = self._writer.exact(resource, field)
            key = keys.get(field, kind.short_field(field))
            if desired.get(field) == current or (section == USERS and current and desired.get(field) == UNSPECIFIED):
                continue
            if section == USERS and current and field in desired:
                fields[key] = {**_mapping(written[key]), "iterations": int(current)}
            elif section != USERS and "${" in str(written.get(key)):
                self.notes.append(f"{title(resource)}: {field} differs, but is set by a variable and was not updated")
            elif current == defaults.get(field):
                del fields[key]
            else:
                fields[key] = self._writer.field(resource, field)
        return fields


def _mapping(value: Value) -> Mapping[str, Value]:
    return value if isinstance(value, Mapping) else {}
