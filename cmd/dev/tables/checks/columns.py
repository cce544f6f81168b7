"""The columns of the source tables in databases.py: their types, their random values, and the types that the lake must give them."""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random

Generator = Callable[[Random], str]


@dataclass(frozen=True)
class Column:
    name: str
    source_type: str
    duckdb_type: str
    # value returns an SQL expression.
    value: Generator
    # export is the source's expression for a text that DuckDB casts to the same value. It is the column itself by default.
    export: str = "{}"
    # retyped is set after a change of type. The lake then has two columns, and the suffix _2 is on whichever type it met last.
    retyped: bool = False


def quoted(*edges: str, usual: Generator | None = None) -> Generator:
    """Returns one of the edge cases a third of the time, and always if there is no usual value."""
    return lambda r: f"'{usual(r) if usual and (not edges or r.random() < 2 / 3) else r.choice(edges)}'"


def integer(low: int, high: int) -> Generator:
    return lambda r: str(r.choice([low, high, 0, r.randint(low, high), r.randint(low, high)]))


def decimal(digits: int, scale: int) -> Generator:
    return lambda r: f"{r.choice('+-')}{r.randrange(10 ** r.randint(0, digits - scale))}.{r.randrange(10 ** scale):0{scale}}"


def day(r: Random) -> str:
    return f"{r.randint(1971, 2037)}-{r.randint(1, 12):02}-{r.randint(1, 28):02}"


def clock(r: Random) -> str:
    return f"{r.randrange(24):02}:{r.randrange(60):02}:{r.randrange(60):02}.{r.randrange(10 ** 6):06}"


def moment(r: Random) -> str:
    return f"{day(r)} {clock(r)}"


def noise(r: Random) -> str:
    """Often too large for PostgreSQL's page, even after compression."""
    return r.randbytes(r.choice([3, 5000])).hex()


def uuid(r: Random) -> str:
    text = r.randbytes(16).hex()
    return "-".join([text[:8], text[8:12], text[12:16], text[16:20], text[20:]])


def array(item: Generator, large: int) -> Generator:
    return lambda r: "'{" + ",".join(item(r) for _ in range(r.choice([0, 2, large]))) + "}'"


WORDS = quoted("", "Zoë 🌊", 'a "quoted" {word}', "two\nlines", usual=lambda r: r.randbytes(6).hex())
ERA = "regexp_replace({}::text, '^(\\S+)(.*) BC$', '\\1 (BC)\\2')"
INFINITIES = ("infinity", "-infinity")

POSTGRES = [
    Column("flag", "boolean", "BOOLEAN", quoted("true", "false")),
    Column("small", "smallint", "INTEGER", integer(-2**15, 2**15 - 1)),
    Column("visits", "integer", "INTEGER", integer(-2**31, 2**31 - 1)),
    Column("score", "integer", "INTEGER", integer(0, 100)),
    Column("big", "bigint", "BIGINT", integer(-2**63, 2**63 - 1)),
    Column("single", "real", "FLOAT", quoted("NaN", *INFINITIES, usual=lambda r: str(r.uniform(-1e6, 1e6)))),
    Column("wide", "double precision", "DOUBLE", quoted("NaN", *INFINITIES, "1e-300", usual=lambda r: str(r.uniform(-1e18, 1e18)))),
    Column("price", "numeric(12, 2)", "DECIMAL(12,2)", decimal(12, 2)),
    Column("exact", "numeric(38, 10)", "DECIMAL(38,10)", decimal(38, 10)),
    Column("huge", "numeric(60, 5)", "VARCHAR", decimal(60, 5)),
    Column("free", "numeric", "VARCHAR", quoted("0", "1e40", "0.000000000000000000000000000000000000000001", usual=decimal(30, 12)),
           "trim_scale({})"),
    Column("cash", "money", "DECIMAL(38,2)", quoted(usual=decimal(12, 2)), "{}::numeric"),
    Column("code", "char(4)", "VARCHAR", quoted("abcd", "wxyz")),
    Column("label", "varchar(40)", "VARCHAR", WORDS),
    Column("note", "text", "VARCHAR", WORDS),
    Column("body", "text", "VARCHAR", quoted(usual=noise)),
    Column("image", "bytea", "BLOB", lambda r: f"'\\x{noise(r)}'", "regexp_replace(encode({}, 'hex'), '(..)', '\\\\x\\1', 'g')"),
    Column("document", "jsonb", "VARCHAR", quoted("null", "[]", usual=lambda r: f'{{"a": "{noise(r)}"}}')),
    Column("markup", "xml", "VARCHAR", quoted("<a>b</a>")),
    Column("token", "uuid", "UUID", quoted(usual=uuid)),
    Column("mood", "mood", "VARCHAR", quoted("calm", "glad")),
    Column("address", "inet", "VARCHAR", quoted("192.0.2.0/24", "2001:db8::/32")),
    Column("span", "int4range", "VARCHAR", quoted("[1,5)", "empty")),
    Column("bits", "bit(10)", "VARCHAR", quoted(usual=lambda r: f"{r.randrange(1024):010b}")),
    Column("born", "date", "DATE", quoted(*INFINITIES, "0001-01-01", "1500-02-28", "9999-12-31", "0044-03-15 BC", usual=day), ERA),
    Column("seen", "timestamp", "TIMESTAMP", quoted(*INFINITIES, "1969-12-31 23:59:59.999999", "9999-12-31 23:59:59", "12000-01-01", usual=moment)),
    Column("coarse", "timestamp(3)", "TIMESTAMP", quoted(*INFINITIES, "1969-12-31 23:59:59.999", usual=moment)),
    Column("zoned", "timestamptz", "TIMESTAMP WITH TIME ZONE",
           quoted(*INFINITIES, "12000-01-01 00:00Z", "0044-03-15 12:00Z BC", usual=lambda r: moment(r) + "+05:30"), ERA),
    Column("alarm", "time", "VARCHAR", quoted("00:00", "24:00", usual=clock)),
    Column("bell", "time(3)", "VARCHAR", quoted("12:00", usual=clock)),
    # Debezium computes an interval in floating point, which can lose a microsecond of other fractions.
    Column("pause", "interval", "VARCHAR", quoted("-00:00:01.5", "100:00:00", usual=lambda r: clock(r)[:8] + ".25")),
    Column("numbers", "integer[]", "INTEGER[]", array(lambda r: str(r.randrange(2**31)), 700), "to_json({})"),
    Column("tags", "text[]", "VARCHAR[]", array(lambda r: r.randbytes(40).hex(), 60), "to_json({})"),
    Column("tokens", "uuid[]", "UUID[]", array(uuid, 180), "to_json({})"),
    Column("days", "date[]", "DATE[]", array(day, 3), "to_json({})"),
    Column("prices", "numeric(6, 2)[]", "DECIMAL(6,2)[]", array(decimal(6, 2), 3), "to_json({})"),
]

TRIMMED = "trim(TRAILING '.' FROM trim(TRAILING '0' FROM concat('', {})))"

MARIADB = [
    Column("flag", "boolean", "INTEGER", integer(0, 1)),
    Column("tiny", "tinyint unsigned", "INTEGER", integer(0, 255)),
    Column("visits", "int", "INTEGER", integer(-2**31, 2**31 - 1)),
    Column("score", "int", "INTEGER", integer(0, 100)),
    Column("counter", "int unsigned", "BIGINT", integer(0, 2**32 - 1)),
    Column("big", "bigint", "BIGINT", integer(-2**63, 2**63 - 1)),
    Column("single", "float", "FLOAT", lambda r: str(r.randrange(1000) / 8)),
    Column("wide", "double", "DOUBLE", lambda r: str(r.uniform(-1e9, 1e9))),
    Column("price", "decimal(12, 2)", "DECIMAL(12,2)", decimal(12, 2)),
    Column("huge", "decimal(60, 5)", "VARCHAR", decimal(60, 5)),
    Column("label", "varchar(40)", "VARCHAR", WORDS),
    Column("note", "text", "VARCHAR", WORDS),
    Column("body", "longtext", "VARCHAR", quoted(usual=noise)),
    Column("image", "blob", "BLOB", lambda r: f"x'{noise(r)}'", "regexp_replace(hex({}), '(..)', '\\\\\\\\x\\\\1')"),
    Column("document", "json", "VARCHAR", quoted("[]", usual=lambda r: f'{{"a": "{noise(r)}"}}'), "cast({} AS char)"),
    Column("mood", "enum('calm', 'glad')", "VARCHAR", quoted("calm", "glad")),
    Column("colors", "set('red', 'blue')", "VARCHAR", quoted("", "red", "red,blue")),
    Column("bits", "bit(10)", "VARCHAR", integer(0, 1023), "lpad(bin({}), 10, '0')"),
    Column("vintage", "year", "INTEGER", lambda r: str(r.randint(1901, 2155))),
    Column("born", "date", "DATE", quoted("1900-01-01", "9999-12-31", usual=day)),
    Column("seen", "datetime(6)", "TIMESTAMP", quoted("1969-12-31 23:59:59.999999", "9999-12-31 23:59:59", usual=moment)),
    Column("coarse", "datetime", "TIMESTAMP", quoted(usual=moment)),
    Column("zoned", "timestamp(6) NULL", "TIMESTAMP WITH TIME ZONE", quoted(usual=moment)),
    Column("alarm", "time(6)", "VARCHAR", quoted("838:59:59", "-838:59:59", "00:00:00", usual=clock), TRIMMED),
]
