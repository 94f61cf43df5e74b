"""A command's cluster address and credentials come from the same source."""

from pathlib import Path

import pytest

from kcli.client.connection import contexts, properties, target
from kcli.errors import ConfigurationError

CREDENTIALS = "security.protocol=SASL_SSL\nsasl.jaas.config="


class Home:
    """A temporary config home, with helpers to set up properties files, contexts and environment variables."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.directory, self.monkeypatch = directory, monkeypatch
        monkeypatch.setenv("XDG_CONFIG_HOME", str(directory))
        self.variables(KCLI_BOOTSTRAP_SERVER="", KCLI_CONTEXT="")

    def variables(self, **values: str) -> None:
        for name, value in values.items():
            self.monkeypatch.setenv(name, value)

    def file(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text)
        return str(self.directory / name)

    def contexts(self, text: str) -> None:
        (self.directory / "kcli-kafka").mkdir()
        (self.directory / "kcli-kafka" / "config.toml").write_text(text.replace("~", str(self.directory)))

    def where(
        self, bootstrap: str | None = None, config: str | None = None, *typed: str, context: str | None = None
    ) -> tuple[str, str]:
        """Return the bootstrap address and the sasl.jaas.config ("nobody" if unset) that these options resolve to."""
        connection = target.connection(bootstrap, config, typed, context)
        return connection.named, connection.configs.get("sasl.jaas.config", "nobody")


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Home:
    home = Home(tmp_path, monkeypatch)
    home.file("prod.properties", f"{CREDENTIALS}prod\nclient.id=p\n")
    home.contexts(
        'current = "prod"\n[contexts.prod]\nbootstrap-server = "prod:1"\ncommand-config = "~/prod.properties"\n'
        '[contexts.dev]\nbootstrap-server = "dev:1"\n'
    )
    return home


def test_bootstrap_address_and_credentials_are_taken_from_the_same_source(home: Home) -> None:
    assert home.where() == ("prod:1", "prod")
    assert home.where(context="dev") == ("dev:1", "nobody")
    assert home.where("typed:1") == ("typed:1", "nobody")
    assert home.where(None, home.file("a", f"bootstrap.servers=file:1\n{CREDENTIALS}file")) == ("file:1", "file")
    assert home.where(None, None, "bootstrap.servers=typed:1") == ("typed:1", "nobody")


def test_bootstrap_env_var_ignores_the_current_contexts_credentials(home: Home) -> None:
    home.variables(KCLI_BOOTSTRAP_SERVER="variable:1")
    assert home.where() == ("variable:1", "nobody")
    assert home.where(None, home.file("a", f"{CREDENTIALS}file")) == ("variable:1", "file")
    assert home.where(context="prod") == ("prod:1", "prod")


def test_the_command_config_env_var_is_the_default_of_the_option(home: Home) -> None:
    home.variables(KCLI_BOOTSTRAP_SERVER="variable:1", KCLI_COMMAND_CONFIG=home.file("a", f"{CREDENTIALS}variable"))
    assert home.where() == ("variable:1", "variable")
    assert home.where(None, home.file("b", "client.id=b")) == ("variable:1", "nobody")


def test_kcli_context_env_var_overrides_the_current_context(home: Home) -> None:
    home.variables(KCLI_CONTEXT="dev")
    assert home.where() == ("dev:1", "nobody")
    home.variables(KCLI_BOOTSTRAP_SERVER="variable:1")
    with pytest.raises(
        ConfigurationError, match="KCLI_BOOTSTRAP_SERVER=variable:1 and KCLI_CONTEXT=dev both specify a cluster"
    ):
        home.where()


def test_only_the_address_of_the_current_context_counts_as_the_default_cluster(home: Home) -> None:
    assert [contexts.leads_to(address) for address in ("prod:1", "dev:1")] == [True, False]
    home.variables(KCLI_CONTEXT="gone")
    assert not contexts.leads_to("prod:1")


def test_credentials_file_that_conflicts_with_the_current_context_needs_context_option(home: Home) -> None:
    other = home.file("other", f"{CREDENTIALS}other")
    with pytest.raises(
        ConfigurationError,
        match=r"has credentials but no bootstrap.servers, and context 'prod' has different credentials",
    ):
        home.where(None, other)
    assert home.where(None, other, context="prod") == ("prod:1", "other")


def test_explicit_credentials_replace_all_credentials_of_the_context(home: Home) -> None:
    home.file("prod.properties", f"{CREDENTIALS}prod\nssl.keystore.location=/prod.pem\nclient.id=p\n")
    connection = target.connection(None, home.file("other", f"{CREDENTIALS}other"), (), "prod")
    assert connection.configs == {"security.protocol": "SASL_SSL", "sasl.jaas.config": "other", "client.id": "p"}


def test_relative_store_path_is_resolved_next_to_the_contexts_config_file(home: Home) -> None:
    store = home.file("trust.pem", "")
    home.file("prod.properties", "ssl.truststore.location=trust.pem\nssl.keystore.location=elsewhere.pem\n")
    connection = target.connection(None, None, (), "prod")
    assert connection.configs == {"ssl.truststore.location": store, "ssl.keystore.location": "elsewhere.pem"}


def test_config_file_without_credentials_keeps_the_contexts_credentials(home: Home) -> None:
    assert home.where(None, home.file("a", "max.poll.records=5")) == ("prod:1", "prod")


def test_context_together_with_a_bootstrap_address_is_rejected(home: Home) -> None:
    for arguments in (("typed:1", None), (None, home.file("a", "bootstrap.servers=typed:1"))):
        with pytest.raises(ConfigurationError, match=r"--context prod and .* typed:1 both specify a cluster"):
            home.where(*arguments, context="prod")


def test_unknown_context_is_an_error_instead_of_using_the_default(home: Home) -> None:
    with pytest.raises(ConfigurationError, match="There is no context 'prd'") as caught:
        home.where(context="prd")
    assert caught.value.advice == "Did you mean prod?"
    home.variables(KCLI_CONTEXT="tset")
    with pytest.raises(ConfigurationError, match="There is no context 'tset' \\(from KCLI_CONTEXT\\)"):
        home.where()


def test_empty_bootstrap_address_is_an_error_instead_of_using_the_default(home: Home) -> None:
    for arguments in (("", None), (None, None, "bootstrap.servers="), (None, home.file("a", "bootstrap.servers = \n"))):
        with pytest.raises(ConfigurationError, match="No resolvable bootstrap urls"):
            home.where(*arguments)


def test_context_can_take_bootstrap_servers_from_its_config_file(home: Home) -> None:
    home.file("prod.properties", f"bootstrap.servers=file:1\n{CREDENTIALS}prod")
    home.variables(KCLI_CONTEXT="only")
    (home.directory / "kcli-kafka" / "config.toml").write_text(
        f'[contexts.only]\ncommand-config = "{home.directory}/prod.properties"'
    )
    assert home.where() == ("file:1", "prod")


def test_property_values_are_stripped_of_surrounding_whitespace(home: Home) -> None:
    connection = target.connection("a:1", home.file("a", "group.id=orders \n"), ["client.id= me\t"])
    assert connection.configs == {"group.id": "orders", "client.id": "me"}


def test_env_config_provider_resolves_passwords_and_addresses(home: Home) -> None:
    home.variables(PW="secret")
    provider = (
        "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider"
    )
    home.variables(HOST="a")
    file = home.file("a", f'{provider}\nbootstrap.servers=${{env:HOST}}:1\nsasl.jaas.config=x password="${{env:PW}}";')
    assert home.where(None, file) == ("a:1", 'x password="secret";')
    with pytest.raises(ConfigurationError, match=r"sasl.jaas.config: there is no value for \$\{env:NO\}"):
        target.connection("a:1", file, ["sasl.jaas.config=${env:NO}"])


def test_suggested_commands_specify_the_cluster_without_relying_on_env_vars(home: Home) -> None:
    credentials_file = home.file("ann.properties", f"{CREDENTIALS}ann")
    assert target.options(None, None) == ("--context", "prod")
    assert target.options(None, credentials_file, context="dev") == (
        "--context",
        "dev",
        "--command-config",
        credentials_file,
    )
    assert target.options("a:1", credentials_file, ["client.id=x", "ssl.key.password=y"]) == (
        *(
            "--bootstrap-server",
            "a:1",
            "--command-config",
            credentials_file,
            "--command-property",
            "ssl.key.password=y",
        ),
    )
    assert target.options("a:1", None, controllers=True) == ("--bootstrap-controller", "a:1")
    home.variables(KCLI_CONTEXT="dev")
    assert target.options(None, None) == ("--context", "dev")
    home.variables(KCLI_CONTEXT="", KCLI_BOOTSTRAP_SERVER="b:1")
    assert target.options(None, None) == ("--bootstrap-server", "b:1")


def test_suggested_command_config_option_has_an_absolute_path(home: Home, monkeypatch: pytest.MonkeyPatch) -> None:
    path = home.file("other.properties", "bootstrap.servers=c:1")
    monkeypatch.chdir(home.directory)
    assert target.options(None, "other.properties") == ("--command-config", path)


def test_schema_registry_credentials_are_not_sent_to_another_registry(home: Home) -> None:
    url, user = "schema.registry.url", "basic.auth.user.info"
    file = home.file("prod.properties", f"{url}=https://a,https://b\n{user}=ann:secret\n")

    def registry(bootstrap: str | None, config: str | None, *typed: str) -> tuple[str | None, str | None]:
        configs = target.connection(bootstrap, config, typed).configs
        return configs.get(url), configs.get(user)

    assert registry(None, None) == ("https://a,https://b", "ann:secret")
    assert registry(None, None, f"{url}=https://b/") == ("https://b/", "ann:secret")
    assert registry(None, None, f"{url}=https://c") == ("https://c", None)
    assert registry("other:1", file, f"{url}=https://c") == ("https://c", None)
    assert registry("other:1", None) == (None, None)


@pytest.mark.parametrize(
    "pair",
    ["schema.registry.url=https://ann:hunter2@a", "bearer.auth.token=hunter2", "bearer.auth.client.secret=hunter2"],
)
def test_schema_registry_passwords_are_hidden_in_printed_command_lines(pair: str) -> None:
    assert "hunter2" not in properties.hide_secrets(pair)


def test_an_address_in_a_command_property_is_repeated_without_another_cluster() -> None:
    address = "bootstrap.servers=kafka:9092"
    assert target.options(None, None, [address, "acks=1"]) == ("--command-property", address)
