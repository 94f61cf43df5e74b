"""Regular expressions are validated and matched as by RE2/J 1.8, which Apache Kafka's brokers use.

Both tables hold RE2/J's own results. They omit the few expressions that only kcli rejects: a backslash before a
non-ASCII letter, and nested repetitions that total more than 1,000.
"""

import pytest

from kcli_protocol import re2_patterns

# Each unindented line is the expected verdict for the expressions below it.
VERDICTS = r"""
valid
  a.*  foo-.*-bar  a|b  |  a||b  ()  (?:a)  (?)  (?i)a  (?i:a)  (?-i)a  (?isU-m:a)  (?P<n>a)  (?<n>a)  (?P<1a>b)  ]
  []a]  [^a]  [a-]  [-a]  [a-z-9]  [\d-z]  [\w-a]  [[:alpha:]]  [[:^alpha:]]  [[a]  [\pL]  [\x41-\x5a]  [\x{41}-z]
  \b  \A  \z  \d\s\w\D\S\W  \a\f\t\n\r  \x41  \x{41}  \0  \012  \_  \-  \pL  \PL  \p{Greek}  \p{^Greek}  \Qa.b\E
  \Qab  \Qab\Ec*  a*?  a{2,}  a{2,3}  a{,3}  a{2}?  a{  a{a}  {  a{0}  ^*  (^)*  \b+  (|a)*  (a{100}){10}  日本
missing closing )
  (a  (  (?:a  (?P<n>a
regexp/syntax: internal error
  a)  )
invalid or unsupported Perl syntax
  (?  (?i  (?z)a  (?P=n)  (?P>n)  (?=a)  (?!a)  (?>a)  (?#c)  (?s-)a  (?--i)a
invalid named capture
  (?P<n  (?<n  (?<>a)  (?<=a)  (?<!a)  (?P<n-n>a)
duplicate capture group name
  (?P<n>a)(?P<n>b)  (?<n>a)(?<n>b)
missing closing ]
  [a  [  []  [^]  [^  [[:alpha:]  [a\]
invalid character class range
  [b-a]  [[:foo:]]  \p{Foo}  \p  \p{  \p{L  \pX  [z-\x41]  [a--]
invalid escape sequence
  [a-\d]  [\Q]\E]  [\b]  [\1]  [\z]  \Z  \G  \R  \C  \h  \V  \N  \e  \x4  \x{110000}  \x{}  \xg1  \1  \8  \cA  \E
missing argument to repetition operator
  *  +  ?  *a  {2}  |*  (*a)  a|*
invalid nested repetition operator
  a**  a*+  a*??  a++  a{1000}{2}  a{2}*  a*{2}  a{2,3}{4}
invalid repeat count
  a{3,2}  a{1001}  a{1,1001}
trailing backslash at end of expression
  \  a\
"""

TOPICS = ["orders", "order", "Orders", "ORDERS", "orders-1", "orders.2", "orders_v3", "foo", "foo.bar", "foobar", "a.b"]
TOPICS += ["a+b", "42", "__consumer_offsets"]
MATCHES = r"""
  orders  ->  orders
  order  ->  order
  .*  ->  orders order Orders ORDERS orders-1 orders.2 orders_v3 foo foo.bar foobar a.b a+b 42 __consumer_offsets
  ''  ->
  ORDERS  ->  ORDERS
  (?i)orders  ->  orders Orders ORDERS
  [[:alpha:]]+  ->  orders order Orders ORDERS foo foobar
  [[:lower:]]+  ->  orders order foo foobar
  [[:^lower:]]+  ->  ORDERS 42
  [[:word:]]+  ->  orders order Orders ORDERS orders_v3 foo foobar 42 __consumer_offsets
  [[:digit:]]+  ->  42
  \bfoo\b  ->  foo
  \bfoo\b.*  ->  foo foo.bar
  foo\B.*  ->  foobar
  \pL+  ->  orders order Orders ORDERS foo foobar
  \PL+  ->  42
  \p{Lu}\p{Ll}+  ->  Orders
  \p{Greek}+  ->
  orders\z  ->  orders
  ^orders$  ->  orders
  \Aorders.*  ->  orders orders-1 orders.2 orders_v3
  \Qa.b\E  ->  a.b
  a.b  ->  a.b a+b
  \Qa+b  ->  a+b
  (?<name>orders)  ->  orders
  (?P<name>foo)+\.?\w*  ->  foo foo.bar foobar
  foo|orders  ->  orders foo
  (?:foo|a).*  ->  foo foo.bar foobar a.b a+b
  (orders|payments).*(1|v3)  ->  orders-1 orders_v3
  \w+  ->  orders order Orders ORDERS orders_v3 foo foobar 42 __consumer_offsets
  [\w.-]+  ->  orders order Orders ORDERS orders-1 orders.2 orders_v3 foo foo.bar foobar a.b 42 __consumer_offsets
  \d+  ->  42
  [^a-z]+  ->  ORDERS 42
  __.*  ->  __consumer_offsets
  [^_].*  ->  orders order Orders ORDERS orders-1 orders.2 orders_v3 foo foo.bar foobar a.b a+b 42
  o{1}r{1,2}d.{3}  ->  orders
  (?U)foo.*  ->  foo foo.bar foobar
  (?s:orders.)2?  ->  orders.2
  (?i:F)oo  ->  foo
  foo*  ->  foo
  (a|o)+.*  ->  orders order orders-1 orders.2 orders_v3 a.b a+b
  \x66oo  ->  foo
  \x{66}oo  ->  foo
  \146oo  ->  foo
  (x*)*foo  ->  foo
  orders[-.]\d  ->  orders-1 orders.2
  .{3}  ->  foo a.b a+b
  (?m)^foo$  ->  foo
  [[:punct:]]{2}.*  ->  __consumer_offsets
  a\+b  ->  a+b
  orders-1|  ->  orders-1
"""


def expected_verdicts() -> list[tuple[str, str]]:
    verdicts, words = [], ""
    for line in VERDICTS.strip().splitlines():
        if line.startswith(" "):
            verdicts += [(expression, words) for expression in line.split()]
        else:
            words = line
    return verdicts


@pytest.mark.parametrize(("expression", "words"), expected_verdicts())
def test_invalid_regex_gets_the_same_error_message_as_on_a_kafka_broker(expression: str, words: str) -> None:
    assert (re2_patterns.regex_error(expression) or "valid") == words


def test_expressions_must_match_the_whole_name() -> None:
    for line in MATCHES.strip().splitlines():
        text, matches = (part.strip() for part in line.split("  ->"))
        assert re2_patterns.Regex(text.strip("'")).matching(TOPICS) == matches.split(), text


def test_matching_takes_linear_time() -> None:
    """With backtracking, each of these patterns would take longer than the age of the universe."""
    for text in ("(a|a)*(a+)+b", "(a?){999}b", "(.*)*(.*)*(.*)*b"):
        assert re2_patterns.Regex(text).matching(["a" * 249]) == []


def test_regex_that_needs_too_much_memory_is_rejected() -> None:
    assert re2_patterns.regex_error(r"(\pL{300}){3}") == "expression too large"
    assert re2_patterns.regex_error("a" * (re2_patterns.MAX_LENGTH + 1)) == "expression too large"
