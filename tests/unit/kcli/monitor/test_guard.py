import asyncio
import base64

import pytest
from starlette.responses import PlainTextResponse

from kcli.errors import ConfigurationError
from kcli.monitor.guard import LOOPBACK, Guard, is_loopback
from kcli.monitor.passwords import MAX_WAITING, Passwords, TooManyPasswordChecks, User, hash_password
from tests.unit.kcli.monitor.asgi import get

PAGE = PlainTextResponse("the page")
VISIT = {"sec_fetch_site": "cross-site", "sec_fetch_mode": "navigate", "sec_fetch_dest": "document"}


@pytest.fixture
def cheap_hashes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make password hashing cheap. The tests of concurrent authentication keep the real cost."""
    monkeypatch.setattr("kcli.monitor.passwords.COST", 16)


@pytest.mark.parametrize(
    ("path", "headers", "status"),
    [
        ("/", {}, 200),
        ("/", {"host": "localhost:8642"}, 200),
        ("/", {"host": "[::1]:8642"}, 200),
        ("/", {"host": "LOCALHOST"}, 200),
        ("/", {"host": "evil.example:8642"}, 403),
        ("/", {"host": "localhost.evil.example"}, 403),
        ("/", {"host": ""}, 403),
        ("/api/topics", {"sec_fetch_site": "same-origin"}, 200),
        ("/api/topics", {"sec_fetch_site": "none"}, 200),
        ("/api/topics", {"sec_fetch_site": "cross-site"}, 403),
        ("/api/topics", {"sec_fetch_site": "same-site"}, 403),
        ("/api/topics", VISIT, 403),
        ("/", VISIT, 200),
        ("/", {**VISIT, "sec_fetch_dest": "iframe"}, 403),
    ],
)
def test_cross_site_requests_and_foreign_host_names_are_rejected(
    path: str, headers: dict[str, str], status: int
) -> None:
    response = get(Guard(PAGE, LOOPBACK, None), path, **headers)
    assert response.status == status
    assert (b"the page" in response.body) == (status == 200)
    assert "default-src 'none'" in response.headers["content-security-policy"]


@pytest.mark.usefixtures("cheap_hashes")
def test_the_page_requires_the_password() -> None:
    guard = Guard(PAGE, None, Passwords(hash_password("sesame: open")))

    def status(authorization: str) -> int:
        return get(guard, "/", host="any.example", authorization=authorization).status

    correct = basic("anybody:sesame: open")
    assert [status(authorization) for authorization in (correct, correct, basic("anybody:sesame"), correct)] == [
        200,
        200,
        401,
        200,
    ]
    assert {
        status(authorization) for authorization in ("", "Basic", "Basic ???", "Bearer x", basic("sesame: open"))
    } == {401}
    assert get(guard, "/").headers["www-authenticate"].startswith("Basic ")


def basic(text: str) -> str:
    return f"Basic {base64.b64encode(text.encode()).decode()}"


def test_concurrent_authentications_with_the_correct_password_succeed() -> None:
    """Each page sends several requests at once, and each person uses another user name."""
    password = Passwords(hash_password("sesame"))

    async def check_passwords() -> list[User | None]:
        return await asyncio.gather(*(password.user(basic(f"{user}:sesame")) for user in ("ann", "bob") * 8))

    assert asyncio.run(check_passwords()) == [User("ann", None), User("bob", None)] * 8


def test_the_correct_password_is_accepted_during_many_wrong_attempts() -> None:
    password = Passwords(hash_password("sesame"))

    async def check_passwords() -> User | None:
        assert await password.user(basic("ann:sesame"))
        guesses = [asyncio.create_task(password.user(basic(f"eve:{number}"))) for number in range(MAX_WAITING + 1)]
        await asyncio.sleep(0)  # let all password checks begin
        accepted = await password.user(basic("ann:sesame"))
        for guess in guesses:
            guess.cancel()
        rejected = await asyncio.gather(*guesses, return_exceptions=True)
        assert isinstance(rejected[-1], TooManyPasswordChecks)
        return accepted

    assert asyncio.run(check_passwords())


@pytest.mark.usefixtures("cheap_hashes")
def test_monitor_password_determines_the_role_and_an_editor_must_give_a_user_name() -> None:
    passwords = Passwords(
        f"# the team\r\n{hash_password('look', 'viewer')}\r\n\r\n {hash_password('touch', 'editor')} "
    )

    async def users() -> list[User | None]:
        return [
            await passwords.user(basic(credentials)) for credentials in ("bob:look", "zoë:touch", ":touch", "eve:guess")
        ]

    assert asyncio.run(users()) == [User("bob", "viewer"), User("zoë", "editor"), None, None]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("admin:scrypt-15-8-1:00:00", "a role other than viewer and editor"),
        ("editor:scrypt-15-8-1:00:00\neditor:scrypt-15-8-1:11:11", "two passwords for the role editor"),
    ],
)
def test_password_file_with_invalid_roles_is_rejected(text: str, message: str) -> None:
    with pytest.raises(ConfigurationError, match=message):
        Passwords(text)


@pytest.mark.usefixtures("cheap_hashes")
def test_the_password_file_contains_only_a_hash() -> None:
    assert "sesame" not in hash_password("sesame")
    assert hash_password("sesame") != hash_password("sesame")


@pytest.mark.parametrize("text", ["", "sesame", "scrypt-15-8-1:00:", "scrypt-15-8-1:00:xyz", "scrypt-1-1-1:00:00"])
def test_an_invalid_hash_accepts_no_password(text: str) -> None:
    with pytest.raises(ConfigurationError, match="no valid password hash"):
        Passwords(text)


def test_loopback_addresses_are_recognized() -> None:
    assert [is_loopback(host) for host in ("localhost", "127.0.0.1", "127.9.9.9", "::1")] == [True] * 4
    assert [is_loopback(host) for host in ("", "0.0.0.0", "::", "10.0.0.1", "example")] == [False] * 5
