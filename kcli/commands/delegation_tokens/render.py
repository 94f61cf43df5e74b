"""The output of kafka-delegation-tokens.sh."""

from collections.abc import Callable, Collection, Sequence

from kcli.client.model.tokens import DelegationToken

FormatTime = Callable[[int], str]  # formats a time in ms
HEADINGS = ("TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE")
WIDTHS = (15, 30, 15, 15, 25, 15, 15, 15)


def names(principals: Collection[str]) -> str:
    return f"[{', '.join(principals)}]"


def created(token: DelegationToken, format_time: FormatTime) -> str:
    return f"Created delegation token with tokenId : {token.id}\n{table([token], format_time)}"


def described(tokens: Sequence[DelegationToken], format_time: FormatTime) -> str:
    return f"Total number of tokens : {len(tokens)}{table(tokens, format_time)}"


def table(tokens: Sequence[DelegationToken], format_time: FormatTime) -> str:
    """Format tokens as a table. Each row is also preceded by a line feed, as in Kafka."""
    rows = [
        (token.id, token.hmac, token.owner, token.requester, names(token.renewers), *map(format_time, token[5:8]))
        for token in tokens
    ]
    return "".join(
        "\n" + " ".join(f"{cell:<{width}}" for cell, width in zip(row, WIDTHS, strict=True)) + "\n"
        for row in (HEADINGS, *rows)
    )


def data(token: DelegationToken) -> dict[str, object]:
    """Return a delegation token as data for --output json."""
    return {
        "id": token.id,
        "hmac": token.hmac,
        "owner": token.owner,
        "requester": token.requester,
        "renewers": list(token.renewers),
        "issuedMs": token.issued_ms,
        "expiresMs": token.expires_ms,
        "latestMs": token.latest_ms,
    }
