"""Runs a command line on the API versions of an older release, and records the fields that its requests set."""

import json
from functools import partial

from kcli.client.admin import api_codecs
from kcli.client.producer import produce_request
from kcli_protocol import api, codec, frames
from kcli_server.interception.releases import CURRENT, as_release
from tests.campaigns.degraded_cluster.request_fields import FieldUse, field_uses, harmful_losses
from tests.campaigns.degraded_cluster.runs import SCRIPT, Service, Stage
from tests.campaigns.interrupted_changes.site import CRASHED, Site

USES_FILE = "field-uses.json"


class OlderStage(Stage):
    def __init__(self, directory):
        super().__init__(directory, FieldRecordingSite)

    def violations(self, line, release, required_field=None):
        """Run a line as the super user. It may fail, since the release may lack what it needs."""
        run = self.truth(line, SCRIPT, partial(OlderService, release))
        if run.code == CRASHED or run.code < 0:
            return [f"the command crashes:\n{run.output}"]
        uses = [FieldUse(*use) for use in json.loads((self._directory / USES_FILE).read_text())]
        if required_field and not any(use.name.endswith(f".{required_field}") for use in uses):
            return [f"no request sets {required_field}:\n{run.output}"]
        return [f"a request loses {name}" for name in harmful_losses(uses)]


class OlderService(Service):
    """Offers only the API versions and feature levels of `release`."""

    def __init__(self, release):
        super().__init__()
        self._release = release

    def on_request(self, request, forward):
        return self._limit_versions(request, forward())

    def on_handshake(self, request, forward):
        return self._limit_versions(request, forward())

    def _limit_versions(self, request, frame):
        if frame is None or request.name != "ApiVersions" or self._release == CURRENT:
            return frame
        header, _ = frames.decode_request_header(request.data, frames.SIZE_BYTES)
        _, body_at = frames.decode_response_header(frame, 0, frames.SIZE_BYTES)
        response = as_release(api.decode_response(header.api_key, header.version, frame, body_at), self._release)
        body = api.encode_response(header.api_key, header.version, response)
        return frames.response_frame(header.correlation_id, 0, body)


class FieldRecordingSite(Site):
    """A lost field never reaches the wire, so each command's process observes what its two encoders are given."""

    def call_kcli(self, words):
        uses = []
        encode_request = api.encode_request

        def encode(api_key, version, message):
            uses.extend(field_uses(message, api.request_struct(api_key, version)))
            return encode_request(api_key, version, message)

        def scatter(struct, message):
            uses.extend(field_uses(message, struct))
            return codec.scatterer(struct)(message)

        api.encode_request = encode
        api_codecs.codec.cache_clear()
        produce_request.scatterer = lambda struct: partial(scatter, struct)
        code = super().call_kcli(words)
        (self.directory / USES_FILE).write_text(json.dumps(sorted({*uses})))
        return code
