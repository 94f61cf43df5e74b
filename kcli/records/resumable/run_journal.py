"""The file in which a run saves its progress: $XDG_STATE_HOME/kcli-kafka/journal/TOOL/."""

import glob
import hashlib
import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from kcli.changes.journal import Document
from kcli.errors import ConfigurationError, Failure
from kcli.files import atomic_writes, documents, user_directories
from kcli.system import files, locks

NAME_LENGTH = 24  # hexadecimal digits


class RunJournal:
    """The file in which a command saves its progress, so that it can resume after an interruption.

    Runs with the same `tool` and `subject` (what is being written) share a file. Format:
    schemas/journal-TOOL.schema.json.
    """

    def __init__(self, tool: str, subject: Mapping[str, object]) -> None:
        self._tool = tool
        self.subject = subject
        name = hashlib.sha256(json.dumps(subject, sort_keys=True).encode()).hexdigest()[:NAME_LENGTH]
        self.path = os.path.join(user_directories.state_directory(), "journal", tool, f"{name}.json")

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Lock out other runs with the same subject. Raises Failure if such a run is in progress."""
        with self._writing():
            os.makedirs(os.path.dirname(self.path), exist_ok=True)
            handle = os.open(f"{self.path}.lock", os.O_CREAT | os.O_RDWR, 0o666)
        try:
            with self._writing():
                try:
                    locks.lock(handle, wait=False)
                except BlockingIOError:
                    message = f"Another kcli {self._tool} is writing the same records."
                    raise Failure(message, "Wait for it to finish, or stop it.") from None
            yield
        finally:
            locks.close(handle)

    def load(self) -> Document | None:
        """Return what the last run saved, or None if there was no earlier run. Raises Failure."""
        if not os.path.lexists(self.path):
            return None
        try:
            document: Document = documents.load(self.path, f"journal-{self._tool}")
        except ConfigurationError as error:
            advice = f"Without {self.path} the next run starts over, and may produce duplicates."
            raise Failure(error.message, advice) from error
        return document

    def other_subjects(self) -> list[Mapping[str, object]]:
        """Return the subjects of the tool's other journals, the most recently saved first. They only serve advice."""
        subjects = []
        for path in glob.glob(os.path.join(glob.escape(os.path.dirname(self.path)), "*.json")):
            if path == self.path:
                continue
            try:
                subjects.append((os.path.getmtime(path), documents.load(path, f"journal-{self._tool}")["subject"]))
            except OSError, ConfigurationError:
                continue  # the run that needs this journal reports it
        return [subject for _, subject in sorted(subjects, key=lambda entry: -entry[0])]

    def save(self, document: Document) -> None:
        """Write the journal atomically, and sync it to disk. Raises Failure."""
        with self._writing():
            atomic_writes.replace_file(self.path, json.dumps({"subject": self.subject, **document}), secret=True)
            files.sync_directory(os.path.dirname(self.path))  # else a power cut could bring back the previous file

    @contextmanager
    def _writing(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise Failure(
                f"The journal {self.path} cannot be written: {error.strerror}.",
                "It is required to resume a run. Set XDG_STATE_HOME to use another directory.",
            ) from error
