"""Send one alert to a webhook or by mail: `python -m kcli.monitor.alert_sender` reads it from standard input.

This is a separate process, because the monitor can kill a process, but not a thread that waits for a name server or for
a server that responds one byte at a time.
"""

import json
import smtplib
import ssl
import sys
import urllib.request
from collections.abc import Mapping
from email.message import EmailMessage, Message
from http.client import HTTPException
from typing import IO, Any
from urllib.error import URLError

from kcli_security import tls

SOCKET_TIMEOUT_S = 10.0


class _NoRedirects(urllib.request.HTTPRedirectHandler):
    """Disables HTTP redirects, because urllib would resend a webhook's POST as a GET without its body."""

    def redirect_request(
        self, req: urllib.request.Request, fp: IO[bytes], code: int, msg: str, headers: Message, newurl: str
    ) -> None:
        return None


def send(document: Mapping[str, Any]) -> None:
    """Send the document's `alert` to its `webhook`, or by its `mail` configs. Raises OSError, HTTPException."""
    alert = json.dumps(document["alert"], ensure_ascii=False).encode() + b"\n"
    if "webhook" in document:
        headers = {"content-type": "application/json", "user-agent": "kcli-monitor"}
        request = urllib.request.Request(document["webhook"], alert, headers)
        # Python's default context rejects a CA that `openssl req -x509` has made, which curl and Java accept.
        https = urllib.request.HTTPSHandler(context=tls.client_context({}))
        urllib.request.build_opener(_NoRedirects, https).open(request, timeout=SOCKET_TIMEOUT_S).close()
    else:
        _send_mail(document["mail"], document["subject"], alert)


def _send_mail(configs: Mapping[str, Any], subject: str, alert: bytes) -> None:
    message = EmailMessage()
    message["Subject"] = "".join(character if character.isprintable() else " " for character in subject)
    message["From"], message["To"] = configs["sender"], ", ".join(configs["to"])
    message.set_content(alert.decode())
    host, _, port = configs["server"].rpartition(":")
    with smtplib.SMTP(host, int(port), timeout=SOCKET_TIMEOUT_S) as server:
        server.send_message(message)


def _describe(error: Exception) -> str:
    reason = error.reason if type(error) is URLError else error
    if isinstance(reason, ssl.SSLCertVerificationError) and reason.verify_code in tls.UNKNOWN_CA:
        return f"its certificate is not trusted ({reason.verify_message}): set SSL_CERT_FILE to a file with its CA"
    return str(reason) or type(reason).__name__


if __name__ == "__main__":
    try:
        send(json.load(sys.stdin.buffer))
    except (OSError, HTTPException) as error:
        sys.exit(_describe(error))
