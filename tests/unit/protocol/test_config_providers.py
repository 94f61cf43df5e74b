"""KIP-297: config providers, which read values from environment variables and files."""

import pytest

from kcli_protocol.config_providers import PACKAGE, BadProvider, ValueSources, resolve_values

PROVIDERS = {
    "config.providers": "env, file,folder",
    "config.providers.env.class": f"{PACKAGE}EnvVarConfigProvider",
    "config.providers.file.class": f"{PACKAGE}FileConfigProvider",
    "config.providers.folder.class": f"{PACKAGE}DirectoryConfigProvider",
}


FILES = {"/s.properties": b"pw=from file", "/run/pw": b"from folder\n", "/bad": b"a=\\u1"}


def read(path: str) -> bytes:
    if path not in FILES:
        raise FileNotFoundError(2, "No such file or directory")
    return FILES[path]


PLACES = ValueSources({"PW": "from variable"}, read)


def resolved(text: str, **more: str) -> str:
    return resolve_values(
        PROVIDERS | {"x": text} | {name.replace("_", "."): value for name, value in more.items()}, PLACES
    )["x"]


def test_config_placeholders_are_resolved_by_env_file_and_directory_providers() -> None:
    assert resolved('password="${env:PW}";') == 'password="from variable";'
    assert resolved("${file:/s.properties:pw}, ${env:PW}") == "from file, from variable"
    assert resolved("${folder:/run:pw}") == "from folder\n"


def test_strings_without_a_configured_provider_are_unchanged() -> None:
    assert resolved("${other:a} $5 {env:PW}") == "${other:a} $5 {env:PW}"
    assert resolve_values({"x": "${env:PW}"}, PLACES) == {"x": "${env:PW}"}


def test_provider_configs_are_removed_from_the_result() -> None:
    assert resolve_values(PROVIDERS | {"x": "1"}, PLACES) == {"x": "1"}


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("${env:NO}", "x: there is no value for ${env:NO}"),
        ("${env:a:PW}", "x: there is no value for ${env:a:PW}"),
        ("${file:/s.properties:no}", "x: there is no value for ${file:/s.properties:no}"),
        ("${folder:/run:../pw}", "x: there is no value for ${folder:/run:../pw}"),
        ("${folder:/run:no}", "x: cannot read the value of ${folder:/run:no}: No such file or directory"),
        ("${file:/bad:a}", "x: cannot read the value of ${file:/bad:a}: Malformed \\uxxxx encoding."),
    ],
)
def test_a_missing_value_is_an_error(text: str, why: str) -> None:
    with pytest.raises(BadProvider) as rejected:
        resolved(text)
    assert (str(rejected.value), rejected.value.config) == (why, "x")


def test_allowed_paths_restricts_the_directory_provider() -> None:
    limit = {"config_providers_folder_param_allowed_paths": "/other,/run/"}
    assert resolved("${folder:/run:pw}", **limit) == "from folder\n"
    for outside in ("/running", "/run/..", "run"):
        with pytest.raises(BadProvider, match="there is no value for"):
            resolved(f"${{folder:{outside}:pw}}", **limit)


@pytest.mark.parametrize(
    ("pattern", "allowed"), [("PW", True), (r"\p{Upper}+", True), ("P", False), ("W$", False), ("", False)]
)
def test_the_allowlist_must_match_the_whole_name_of_a_variable(pattern: str, allowed: bool) -> None:
    """As in Apache Kafka."""
    limit = {"config_providers_env_param_allowlist_pattern": pattern}
    if allowed:
        assert resolved("${env:PW}", **limit) == resolved("${env:PW}")
    else:
        with pytest.raises(BadProvider, match="there is no value for"):
            resolved("${env:PW}", **limit)


def test_an_invalid_allowlist_pattern_is_reported() -> None:
    with pytest.raises(BadProvider, match=r"cannot read the value of \$\{env:PW\}"):
        resolved("${env:PW}", config_providers_env_param_allowlist_pattern="(")


def test_unsupported_or_missing_provider_class_is_rejected() -> None:
    with pytest.raises(BadProvider, match=r"config.providers.vault.class=com.x.Vault is not supported"):
        resolve_values({"config.providers": "vault", "config.providers.vault.class": "com.x.Vault"}, PLACES)
    with pytest.raises(BadProvider, match=r"config.providers.env.class is missing"):
        resolve_values({"config.providers": "env"}, PLACES)
