"""GivenIds: the highest schema ids that this node has seen, stored in a separate file.

Records keep their schema ids when `_schemas` is deleted. If the next topic began at 1 again, those records would
silently be decoded with the wrong schemas.
"""

import logging
from collections.abc import Mapping
from functools import partial

import orjson

from kcli_server.background.jobs import run_in_thread
from kcli_server.ports import Disk, Workers
from kcli_server.schema_registry.core.json_fields import Fields, Malformed

logger = logging.getLogger(__name__)

FILE = "schema-registry-ids.json"
QUEUE = "schema-ids"


class GivenIds:
    """Stores the highest schema ids assigned so far in a local file, which outlives the `_schemas` topic.

    The registry also works without the file, so I/O failures are only logged.

    highest  by context: the highest id seen
    lost     by context: the highest id assigned in a `_schemas` topic that has since been deleted
    """

    def __init__(self, disk: Disk, workers: Workers, directory: str) -> None:
        self._disk = disk
        self._workers = workers
        self._path = f"{directory}/{FILE}"
        self._topic_id: str | None = None
        self.highest: dict[str, int] = {}
        self.lost: dict[str, int] = {}
        try:
            if disk.exists(self._path):
                fields = Fields.parse(disk.read(self._path), FILE)
                self.highest = fields.number_map("highestIds")
                self.lost = fields.number_map("lostIds")
                self._topic_id = fields.text("topicId")
        except (OSError, Malformed) as error:
            logger.warning("%s cannot be read, and will be rewritten: %s", self._path, error)
        self._saved_content = self._content()

    def note_ids(self, ids_by_context: Mapping[str, int]) -> None:
        for context, schema_id in ids_by_context.items():
            self.highest[context] = max(self.highest.get(context, 0), schema_id)

    def note_deletion(self) -> None:
        """Record that the `_schemas` topic was deleted, so that no schema id assigned so far has a schema anymore."""
        self.lost = dict(self.highest)

    def note_topic(self, topic_id: str) -> None:
        if self._topic_id not in (None, topic_id) and self.highest:
            self.note_deletion()
            logger.error(
                "_schemas was deleted with all schemas: its topic id is %s, and was %s. Records that use them cannot "
                "be decoded until they are imported again. New schemas get ids above these, by context: %s",
                topic_id,
                self._topic_id,
                orjson.dumps(self.lost).decode(),
            )
        self._topic_id = topic_id

    def forget(self) -> None:
        """Forget all ids, so that the ids of the next `_schemas` topic begin at 1."""
        self._topic_id = None
        self.highest = {}
        self.lost = {}

    async def save(self) -> None:
        """Write the highest assigned schema ids to the local file, if they have changed."""
        content = self._content()
        if content != self._saved_content:
            self._saved_content = content
            try:
                await run_in_thread(self._workers, QUEUE, partial(self._disk.replace, self._path, content))
            except OSError as error:
                logger.warning("%s cannot be written: %s", self._path, error)

    def _content(self) -> bytes:
        return orjson.dumps({"topicId": self._topic_id, "highestIds": self.highest, "lostIds": self.lost})
