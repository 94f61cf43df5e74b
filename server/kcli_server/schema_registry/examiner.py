"""Examiner: parses and compares schemas in a worker process, and caches the findings."""

import asyncio
from collections import OrderedDict
from collections.abc import Sequence

from kcli_protocol.errors import Rejected
from kcli_server.background.jobs import ProcessQueue
from kcli_server.ports import Workers
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.formats import Source
from kcli_server.schema_registry.formats.examinations import Examination, Examine, Finding

EXAMINATIONS_PER_JOB = 8  # the jobs of other requests run in between
JOB_TIMEOUT_S = 30  # then its process is killed
MAX_CACHED_CHARACTERS = 32 << 20
CHARACTERS_PER_ENTRY = 500  # for the objects around the texts


class Examiner:
    def __init__(self, workers: Workers) -> None:
        self._queue = ProcessQueue(workers, "examine a schema")
        self._turn = asyncio.Lock()  # a job's timeout starts when it gets the lock
        self._cache: OrderedDict[Examination, Finding] = OrderedDict()  # least recently used first
        self._cached_characters = 0

    def cached(self, examination: Examination) -> Finding | None:
        finding = self._cache.get(examination)
        if finding is not None:
            self._cache.move_to_end(examination)
        return finding

    async def examine(self, examinations: Sequence[Examination]) -> dict[Examination, Finding]:
        """Run schema validations, rewrites and compatibility checks in the worker process, and return each result.

        Results are cached.

        Raises RegistryError if a job times out, or the process dies.
        """
        findings: dict[Examination, Finding] = {}
        for start in range(0, len(examinations), EXAMINATIONS_PER_JOB):
            portion = examinations[start : start + EXAMINATIONS_PER_JOB]
            async with self._turn:
                findings |= {
                    examination: finding for examination in portion if (finding := self.cached(examination)) is not None
                }
                if missing := [examination for examination in portion if examination not in findings]:
                    for examination, finding in zip(missing, await self._run(missing), strict=True):
                        findings[examination] = finding
                        self._remember(examination, finding)
        return findings

    async def _run(self, examinations: Sequence[Examination]) -> list[Finding]:
        try:
            async with asyncio.timeout(JOB_TIMEOUT_S):
                findings: list[Finding] = await self._queue.run(Examine(examinations))
        except TimeoutError as error:
            raise RegistryError(Code.TIMEOUT, f"The schema was not examined within {JOB_TIMEOUT_S} s") from error
        except (Rejected, OSError) as error:
            raise RegistryError(Code.STORE_ERROR, f"The schema could not be examined: {error}") from error
        return findings

    def _remember(self, examination: Examination, finding: Finding) -> None:
        self._cache[examination] = finding
        self._cached_characters += _characters(examination, finding)
        while self._cached_characters > MAX_CACHED_CHARACTERS:
            self._cached_characters -= _characters(*self._cache.popitem(last=False))


def _characters(examination: Examination, finding: Finding) -> int:
    """Estimate the size of a cache entry. Imports are not counted, as the registry's state holds those texts anyway."""
    texts = [part.text for part in examination if isinstance(part, Source)]
    texts += [finding.text, finding.error or "", *(description for _, description in finding.incompatibilities)]
    return CHARACTERS_PER_ENTRY + sum(map(len, texts))
