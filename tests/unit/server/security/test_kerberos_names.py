"""How Kerberos principals are mapped to user names, by the same rules as in Apache Kafka."""

import pytest

from kcli_security.security_error import SecurityError
from kcli_server.security.kerberos_names import KerberosNames


@pytest.mark.parametrize(
    ("rules", "principal", "name"),
    [
        ("DEFAULT", "ann@HOME", "ann"),
        ("DEFAULT", "ann/host@HOME", "ann"),
        ("DEFAULT", "ann@SALES", None),
        ("DEFAULT/L", "Ann@HOME", "ann"),
        ("RULE:[1:$1]", "ann@SALES", "ann"),
        ("RULE:[1:$1]", "ann/host@SALES", None),
        ("RULE:[1:$1@$0](.*@SALES)s/@.*//", "ann@SALES", "ann"),
        ("RULE:[1:$1@$0](.*@SALES)s/@.*//", "ann@HOME", None),
        ("RULE:[1:$1@$0]", "ann@SALES", None),
        ("RULE:[2:$1-$2](web-.*)s/-/_/g/L", "web/a-B@SALES", "web_a_b"),
        ("RULE:[2:$1-$2]s/(.*)-(.*)/$2.$1/", "web/a@SALES", "a.web"),
        ("RULE:[1:$1](bob)s/bob/robert/,DEFAULT", "bob@HOME", "robert"),
        ("DEFAULT", "a/b/c@HOME", None),
        ("RULE:[1:$1]/U", "ann@SALES", "ANN"),
        ("RULE:[1:$1]s/(?<first>\\p{Lower}).*/${first}/U", "ann@SALES", "A"),
        ("RULE:[1:$1](\\w+)", "jürgen@SALES", None),
    ],
)
def test_the_first_rule_for_a_principal_determines_its_name(rules: str, principal: str, name: str | None) -> None:
    assert KerberosNames(rules.split(","), "HOME").user_name(principal) == name


@pytest.mark.parametrize("rule", ["RULE:", "RULE:[1:$1](a", "default", "RULE:[1:$1](*)", ""])
def test_an_invalid_kerberos_rule_is_reported(rule: str) -> None:
    with pytest.raises(SecurityError, match=r"this is not a rule|invalid pattern"):
        KerberosNames([rule], "HOME")
