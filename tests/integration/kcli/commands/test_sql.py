"""kcli sql on a running broker."""

import io
import json
import os
import subprocess
import sys

import pytest
from confluent_kafka import Producer

from kcli import cli
from kcli.records.ranges.source import SAMPLED_RANGES
from kcli.records.serialization import framing
from kcli.sql.topic_reading import FIRST_CHUNK_RECORDS
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import free_port

START_MS, MINUTE_MS = 1_767_225_600_000, 60_000  # 2026-01-01


def kcli(node, *args):
    return cli.run([*args, "--bootstrap-server", node.bootstrap])


def write(node, topic, records, partitions=1, timestamp_type="CreateTime"):
    """Create a topic and produce `records` (keyword arguments of `produce`) in batches of ten."""
    configs = ("--partitions", str(partitions), "--config", "retention.ms=-1")
    configs += ("--config", f"message.timestamp.type={timestamp_type}")
    assert kcli(node, "topics", "--create", "--topic", topic, *configs) == 0
    producer = Producer({"bootstrap.servers": node.bootstrap, "batch.num.messages": 10, "enable.idempotence": True})
    for record in records:
        producer.produce(topic, **record)
    assert producer.flush(60) == 0


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Broker(tmp_path_factory.mktemp("sql"), {"schema.registry.listener": f"localhost:{free_port()}"}) as broker:
        orders = (
            {
                "key": f"customer-{number % 3}",
                "value": json.dumps({"id": number, "status": "open" if number % 4 else "paid"}),
                "partition": number % 2,
                "timestamp": START_MS + number * MINUTE_MS,
                "headers": [("source", "web"), ("source", "app"), ("trace", b"\xff")],
            }
            for number in range(3000)
        )
        write(broker, "orders.created", orders, partitions=2)
        minutes = [*range(333), 5, *range(333, 999)]
        write(broker, "late", ({"timestamp": START_MS + minute * MINUTE_MS} for minute in minutes))
        write(broker, "texts", ({"value": text} for text in ("=1+1", "-5", 'a,"b"\n\x1b[2J', "", None)))
        yield broker


@pytest.fixture
def sql(node, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(*args):
        capsys.readouterr()
        code = kcli(node, "sql", *args)
        return (*capsys.readouterr(), code)

    return run


def test_fields_of_json_are_columns(sql):
    out, err, code = sql("SELECT value.status, count(*) AS orders FROM orders.created GROUP BY 1 ORDER BY 1")
    assert (out, code) == ("status      orders\nopen          2250\npaid           750\n", 0)
    assert err.startswith("Reading 3000 records, ")


def test_sql_table_columns_stay_aligned_across_result_batches(sql):
    out, _, _ = sql("SELECT 'a long name' AS name, 1 AS n UNION ALL SELECT 'b', 2")
    assert out == "name           n\na long name    1\nb              2\n"


@pytest.mark.long
def test_one_record_is_found_without_reading_others(sql):
    out, err, _ = sql("SELECT * FROM orders.created WHERE partition = 1 AND offset = 2", "--output", "json")
    assert json.loads(out) == {
        "partition": 1,
        "offset": 2,
        "timestamp": "2026-01-01 00:05:00+00",
        "key": "customer-2",
        "value": {"id": 5, "status": "open"},
        "headers": {"source": "app", "trace": r"\xff"},
    }
    assert err.startswith("Reading 1 record, ")
    assert err.endswith(" from 1 partition of orders.created.\n")


@pytest.mark.long
def test_key_bytes_and_header_list_columns_expose_raw_data_on_request(sql):
    query = "SELECT hex(header_list[3].value), len(header_list), octet_length(key_bytes) FROM orders.created LIMIT 1"
    assert sql(query, "--output", "csv")[0].splitlines()[1] == "FF,3,10"


DECIMAL = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
SCHEMAS = {
    "avsc": json.dumps(
        {
            "type": "record",
            "name": "Order",
            "fields": [{"name": "id", "type": "long"}, {"name": "total", "type": DECIMAL}],
        }
    ),
    "proto": """syntax = "proto3"; import "confluent/type/decimal.proto";
        message Order { int64 id = 1; confluent.type.Decimal total = 2; }""",
}


@pytest.mark.parametrize("ending", SCHEMAS)
@pytest.mark.long
def test_numbers_in_records_with_a_schema_are_numbers(sql, node, calls, tmp_path, ending):
    (tmp_path / f"order.{ending}").write_text(SCHEMAS[ending])
    assert kcli(node, "schemas", "register", f"{ending}-value", f"order.{ending}") == 0
    producer = ["console-producer", "--topic", ending, "--schema", "topic", "--bootstrap-server", node.bootstrap]
    lines = b'{"id": 9007199254740993, "total": "12.50"}\n{"id": 10, "total": "0.25"}\n'
    assert calls.kcli(producer, lines, tmp_path).returncode == 0
    out, _, _ = sql(f"SELECT max(value.id) AS id, sum(value.total) AS total FROM {ending}", "--output", "json")
    assert out == '{"id":9007199254740993,"total":12.75}\n'


@pytest.mark.long
def test_schemaless_records_are_reported_and_huge_decimals_become_doubles(sql, node, calls, tmp_path):
    (tmp_path / "total.avsc").write_text(SCHEMAS["avsc"])
    assert kcli(node, "schemas", "register", "mixed-value", "total.avsc") == 0
    producer = ["console-producer", "--topic", "mixed", "--bootstrap-server", node.bootstrap]
    assert calls.kcli([*producer, "--schema", "topic"], b'{"id": 1, "total": "5000000"}\n', tmp_path).returncode == 0
    assert calls.kcli(producer, b'{"id": 2}\n', tmp_path).returncode == 0
    out, err, _ = sql(
        "SELECT value_schema.type, value.total * value.total * value.total AS n FROM mixed", "--output", "csv"
    )
    assert out == "type,n\nAVRO,1.25e+20\n,\n"
    assert err.splitlines()[1:] == [
        "1 of 2 values has no schema: mixed-0, offset 1.",
        "A result has too many digits for DECIMAL, so decimals are rounded to DOUBLE in this statement.",
    ]


@pytest.mark.long
def test_schema_id_in_a_header_is_used_and_mixed_map_values_are_json(sql, node, tmp_path, capsys):
    (tmp_path / "counts.avsc").write_text('{"type": "map", "values": ["long", "string"]}')
    assert kcli(node, "schemas", "register", "counts-value", "counts.avsc", "--output", "json") == 0
    schema_id = json.loads(capsys.readouterr().out)["id"]
    # This is {"a": 1, "b": "x"} in Avro.
    value = b"\x04\x02a\x00\x02\x02b\x02\x02x\x00"
    write(node, "counts", [{"value": value, "headers": [("__value_schema_id", framing.prefix(schema_id))]}])
    assert sql("SELECT value.a, typeof(value.a) AS type FROM counts", "--output", "csv")[0] == "a,type\n1,JSON\n"


@pytest.mark.long
def test_timestamp_condition_limits_which_records_are_read(sql):
    query = (
        "SELECT count(*) n FROM orders.created WHERE timestamp >= '2026-01-01 10:00' AND timestamp < '2026-01-01 11:00'"
    )
    out, err, _ = sql(query, "--output", "json")
    assert out == '{"n":60}\n'
    assert "Reading 2400 records" in err
    assert "Reading 61 records" in sql(query, "--no-read-to-end")[1]
    assert sql(query, "--read-to-end", "--no-read-to-end")[2] == 1


def test_a_late_record_is_counted_unless_the_user_stops_early(sql):
    query = "SELECT count(*) n FROM late WHERE timestamp < '2026-01-01 01:00'"
    assert sql(query, "--output", "json")[0] == '{"n":61}\n'
    _, err, code = sql(query, "--max-size", "3kB")
    assert (code, "add --no-read-to-end" in err) == (1, True)
    assert sql(query, "--max-size", "3kB", "--no-read-to-end", "--output", "json")[0] == '{"n":60}\n'
    assert "--no-read-to-end" not in sql("SELECT count(*) FROM late", "--max-size", "3kB")[1]


@pytest.mark.long
def test_reading_stops_early_only_where_the_broker_has_set_the_timestamps(sql, node):
    query = "SELECT count(*) n FROM {} WHERE timestamp < '2026-01-01 01:00'"
    write(node, "stamped", [{"value": "a"}] * 30, timestamp_type="LogAppendTime")
    assert "Reading 0 records" in sql(query.format("stamped"))[1]
    assert "Reading 30 records" in sql(query.format("stamped"), "--read-to-end")[1]
    write(node, "switched", ({"timestamp": START_MS + minute * MINUTE_MS} for minute in (1, 500, 2)))
    assert kcli(node, "configs", "set", "--topic", "switched", "message.timestamp.type=LogAppendTime", "--yes") == 0
    assert sql(query.format("switched"), "--output", "json")[0] == '{"n":2}\n'


@pytest.mark.long
def test_a_limit_ends_the_reading_unless_the_query_aggregates(sql):
    assert sql("FROM orders.created LIMIT 2", "--max-size", "1kB", "--output", "json")[0].count("\n") == 2
    assert sql("SELECT count(*) n FROM orders.created LIMIT 1", "--output", "json")[0] == '{"n":3000}\n'
    assert (
        sql("SELECT value.id FROM orders.created WHERE value.id = 2999 LIMIT 1", "--output", "json")[0]
        == '{"id":2999}\n'
    )


def test_a_range_without_records_has_an_empty_result(sql):
    assert sql("SELECT value.status FROM orders.created WHERE offset > 9999", "--output", "csv")[::2] == ("status\n", 0)


@pytest.mark.long
def test_strings_are_escaped_in_table_and_csv_output(sql):
    assert sql("SELECT value FROM texts")[0] == 'value\n=1+1\n-5\na,"b"\\n\\x1b[2J\n\nNULL\n'
    assert sql("SELECT value FROM texts", "--output", "csv")[0] == 'value\n\'=1+1\n-5\n"a,""b""\n\x1b[2J"\n""\n\n'


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.long
def test_sql_script_from_stdin_can_write_files_and_create_tables(sql, monkeypatch, encoding):
    script = """-- Größen\r
        COPY (SELECT value.* FROM orders.created) TO 'orders.parquet';\r
        CREATE TABLE paid AS FROM 'orders.parquet' WHERE status = 'paid';\r
        SELECT max(id) AS id FROM paid\r
    """
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(script.encode(encoding))))
    out, err, code = sql("--output", "json")
    assert (out, code) == ('{"id":2996}\n', 0)
    assert err.endswith("Copied 3000 rows.\n")


@pytest.mark.long
def test_cluster_metadata_can_be_queried_in_the_kcli_tables(sql, node):
    reset = ("--reset-offsets", "--group", "billing", "--topic", "texts", "--to-offset", "2", "--execute")
    assert kcli(node, "consumer-groups", *reset) == 0
    query = """
        SELECT partitions, isr = replicas AS in_sync, p.end_offset, state, lag, c.value, count(b.id) AS brokers
        FROM kcli.topics t, kcli.partitions p, kcli.lag l, kcli.groups g, kcli.configs c, kcli.brokers b
        WHERE t.name = 'texts' AND p.topic = t.name AND l.topic = t.name AND g.group_id = l.group_id
          AND c.resource_name = t.name AND c.name = 'retention.ms' AND b.id = p.leader GROUP BY ALL
    """
    assert sql(query, "--output", "csv")[0].splitlines()[1:] == ["1,true,5,Empty,3,-1,1"]
    assert {"orders.created", "kcli.acls"} < set(sql("show tables")[0].split())


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["FROM text"], "There is no visible topic or table 'text'.\nDid you mean texts?\n"),
        (["SELEC 1"], "Parser Error: "),
        (["SELECT valeu FROM texts"], 'Binder Error: Referenced column "valeu" not found'),
        ([" "], "The query is empty."),
        (["FROM '/etc/hostname.csv'", "--read-only"], "Permission Error: "),
        (["COPY texts TO 'x.csv'", "--read-only"], "Only queries are allowed here"),
        (["SET enable_external_access = true", "--read-only"], "Only queries are allowed here"),
    ],
)
@pytest.mark.long
def test_mistakes_are_reported_before_anything_is_read(sql, args, message):
    out, err, code = sql(*args)
    assert (out, err[: len(message)], code) == ("", message, 1)


def test_statement_that_would_read_more_than_max_size_is_rejected(sql):
    out, err, code = sql("SELECT count(*) FROM orders.created", "--max-size", "1kB")
    assert (out, code) == ("", 1)
    assert err.endswith("but the limit is 1.0 kB.\nAdd a condition on timestamp, partition or offset.\n")


def test_max_size_counts_the_partitions_that_a_rough_estimate_leaves_out(sql, node):
    count = SAMPLED_RANGES + 1
    records = ({"partition": index, "value": "x" * (100_000 if index == 1 else 1)} for index in range(count))
    write(node, "wide", records, partitions=count)
    _, err, code = sql("SELECT count(*) FROM wide", "--max-size", "50kB")
    assert err.startswith(f"Reading {count} records, 107")
    assert (code, "would read 107" in err) == (1, True)


def test_max_size_counts_all_partitions_if_the_first_records_do_not_fill_a_limit(sql, node):
    count = SAMPLED_RANGES + 1
    partitions = [*range(count)] * (FIRST_CHUNK_RECORDS // count + 1)
    write(node, "wide-limit", ({"partition": p, "value": "x" * (10_000 if p == 1 else 1)} for p in partitions), count)
    _, err, code = sql("FROM \"wide-limit\" WHERE value = 'y' LIMIT 1", "--max-size", "50kB")
    assert (code, "but the limit is 50.0 kB" in err) == (1, True)


def test_sql_without_duckdb_explains_how_to_install_its_libraries(sql, monkeypatch):
    monkeypatch.setitem(sys.modules, "duckdb", None)
    _, err, code = sql("SELECT 1")
    assert code == 1
    assert err.endswith(" install duckdb pyarrow sqlglot\n")


@pytest.mark.long
def test_a_signal_ends_a_running_query_and_leaves_no_files(node, tmp_path):
    script = "SELECT 'started' AS state; SELECT max(hash(range)) FROM range(1000000000000)"
    command = [sys.executable, "-m", "kcli", "sql", script, "--output", "json", "--bootstrap-server", node.bootstrap]
    streams = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, env={**os.environ, "TMPDIR": str(tmp_path)}, **streams) as process:
        try:
            assert process.stdout.readline() == b'{"state":"started"}\n'
            process.terminate()
            assert (process.communicate(timeout=60), process.returncode) == ((b"", b""), 143)
        finally:
            process.kill()
    assert not list(tmp_path.iterdir())


@pytest.mark.long
def test_error_in_the_middle_of_a_result_is_reported_as_a_message(sql):
    _, err, code = sql("SELECT if(range < 200000, '1', 'x')::INTEGER FROM range(300000)", "--output", "json")
    assert (err.splitlines()[0], code) == ("Conversion Error: Could not convert string 'x' to INT32", 1)


@pytest.fixture(scope="module")
def amounts(node):
    values = ({"a": 9, "d": {"x": 9, "t": "b"}}, {"a": 100.5, "d": {"x": 100.5, "t": "a"}}, {"a": "20", "d": {"x": 20}})
    write(node, "amounts", ({"value": json.dumps(value)} for value in values))


CREATE_TABLE = "CREATE TABLE z AS SELECT value.a AS a, value.d AS d, value AS v FROM amounts;"


@pytest.mark.usefixtures("amounts")
@pytest.mark.parametrize(
    "statements",
    [
        "SELECT max(value.d->'x') FROM amounts",
        "SELECT value.d->>'x' AS x FROM amounts ORDER BY x",
        "WITH w AS (SELECT value->'$.d.x' AS x FROM amounts) SELECT min(DISTINCT x) FROM w",
        f"{CREATE_TABLE} SELECT max(a) FROM z",
        f"{CREATE_TABLE} SELECT max(d->'x') FROM z",
        f"{CREATE_TABLE} SELECT a FROM z ORDER BY 1",
        f"{CREATE_TABLE} SELECT rank() OVER (ORDER BY y.v.a) FROM z AS y",
        f"{CREATE_TABLE} SELECT count(*) FROM z AS l JOIN z AS r ON l.a < r.a",
    ],
)
@pytest.mark.long
def test_json_numbers_are_never_sorted_as_strings(sql, statements):
    _, err, code = sql(statements)
    assert (code, "comes from JSON, so SQL would compare its numbers as strings." in err) == (1, True)


@pytest.mark.usefixtures("amounts")
@pytest.mark.parametrize(
    ("statements", "result"),
    [
        ("SELECT max(TRY_CAST(value.d->'x' AS DOUBLE)) FROM amounts", "100.5"),
        ("SELECT max((value.d->>'x')::VARCHAR) FROM amounts", "9.0"),
        ("SELECT max(value.d->>'t') FROM amounts", "b"),
        (f"{CREATE_TABLE} SELECT count(*) FROM z WHERE a > 10", "2"),
        (f"{CREATE_TABLE} SELECT max(d.x) FROM z", "100.5"),
    ],
)
@pytest.mark.long
def test_json_that_is_cast_or_has_no_numbers_can_be_sorted(sql, statements, result):
    out, _, code = sql(statements, "--output", "csv")
    assert (out.split()[-1], code) == (result, 0)


@pytest.mark.long
def test_sql_imports_neither_numpy_nor_aiokafka(node):
    query = "SELECT value.status, count(*) FROM orders.created WHERE offset > 5 GROUP BY 1 ORDER BY 1"
    command = [sys.executable, "-X", "importtime", "-m", "kcli", "sql", query, "--bootstrap-server", node.bootstrap]
    result = subprocess.run(command, capture_output=True, text=True, check=True)
    imported = {line.rpartition("|")[2].strip() for line in result.stderr.splitlines()}
    assert result.stdout.split()[2:] == ["open", "2241", "paid", "747"]
    assert "pyarrow.lib" in imported
    assert not {"numpy.version", "aiokafka"} & imported
