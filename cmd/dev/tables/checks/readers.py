"""The query engines, behind one interface. Each loads the table from the catalog again for every query."""

import base64
import importlib.resources
import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

import duckdb
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.types import ListType, MapType, StructType

Row = dict[str, Any]


@dataclass(frozen=True)
class Catalog:
    """How readers reach a REST catalog and its files."""

    name: str
    url: str
    s3: str
    user: str = ""
    password: str = ""

    def authorization(self) -> str:
        return "Basic " + base64.b64encode(f"{self.user}:{self.password}".encode()).decode()


class Reader(Protocol):
    def tables(self) -> list[str]: ...

    def read(self, table: str, where: str = "true") -> list[Row]: ...


def rows_of(arrow: Any) -> list[Row]:
    return list(arrow.to_pylist(maps_as_pydicts="strict"))


class PyIceberg:
    def __init__(self, catalog: Catalog) -> None:
        properties: dict[str, Any] = {
            "uri": catalog.url,
            "s3.endpoint": f"http://{catalog.s3}",
            "s3.region": os.environ["AWS_REGION"],
            "s3.resolve-region": "false",
            "s3.access-key-id": os.environ["AWS_ACCESS_KEY_ID"],
            "s3.secret-access-key": os.environ["AWS_SECRET_ACCESS_KEY"],
        }
        if catalog.user:
            properties["auth"] = {"type": "basic", "basic": {"username": catalog.user, "password": catalog.password}}
        self.catalog = RestCatalog(catalog.name, **properties)

    def load(self, table: str) -> Any:
        return self.catalog.load_table(("millrace", table))

    def null_substitutes(self, table: str) -> Row:
        """pyiceberg 0.12 drops the null mask of lists and maps of structs, and returns empty ones. The other engines check those nulls."""
        substitutes: Row = {}
        for field in self.load(table).schema().fields:
            match field.field_type:
                case ListType(element_type=StructType()):
                    substitutes[field.name] = []
                case MapType(value_type=StructType()):
                    substitutes[field.name] = {}
        return substitutes

    def tables(self) -> list[str]:
        return sorted(identifier[-1] for identifier in self.catalog.list_tables("millrace"))

    def read(self, table: str, where: str = "true") -> list[Row]:
        return rows_of(self.load(table).scan(row_filter=where).to_arrow())


def start_duckdb(*extensions: str) -> Any:
    db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False, "allow_community_extensions": False})
    # A third party packages these files. DuckDB loads them only if they bear the signature of its core extensions.
    for name in ("avro", "httpfs", "iceberg", *extensions):
        package = importlib.resources.files(f"duckdb_extension_{name}")
        db.load_extension(f"{package}/extensions/v{duckdb.__version__}/{name}.duckdb_extension")
    db.execute("SET TimeZone = 'UTC'")
    return db


class DuckDB:
    def __init__(self, catalog: Catalog) -> None:
        self.db = start_duckdb()
        self.db.execute(f"""CREATE SECRET (TYPE s3, ENDPOINT '{catalog.s3}', URL_STYLE 'path', USE_SSL false, REGION '{os.environ["AWS_REGION"]}',
            KEY_ID '{os.environ["AWS_ACCESS_KEY_ID"]}', SECRET '{os.environ["AWS_SECRET_ACCESS_KEY"]}')""")
        login = f", EXTRA_HTTP_HEADERS MAP {{'Authorization': '{catalog.authorization()}'}}" if catalog.user else ""
        self.db.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{catalog.url}', ACCESS_DELEGATION_MODE 'none', AUTHORIZATION_TYPE 'none'{login})")

    def sql(self, query: str) -> list[Row]:
        return rows_of(self.db.execute(query).to_arrow_table())

    def tables(self) -> list[str]:
        return sorted(row["name"] for row in self.sql("SHOW TABLES FROM lake.millrace"))

    def read(self, table: str, where: str = "true") -> list[Row]:
        return self.sql(f'SELECT * FROM lake.millrace."{table}" WHERE {where}')


def start_spark(home: Path, work: Path) -> Any:
    """Starts a local session from the installation of icebergtools.InstallSpark."""
    sys.path.append(str(home / "python"))
    os.environ.update(SPARK_HOME=str(home / "python/pyspark"), SPARK_LOCAL_IP="127.0.0.1", PYSPARK_PYTHON=sys.executable)
    from pyspark.sql import SparkSession

    return SparkSession.builder.master("local[2]").config(map={
        "spark.driver.extraClassPath": f"{home}/lib/*",
        # Arrow needs Unsafe, which Netty uses on Java 25 only if it is allowed.
        "spark.driver.extraJavaOptions": f"-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=256m -XX:+UseSerialGC -Djava.io.tmpdir={work} "
        "--sun-misc-unsafe-memory-access=allow",
        "spark.log.level": "ERROR",
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
        "spark.sql.session.timeZone": "UTC",
        "spark.sql.shuffle.partitions": "2",
        "spark.sql.warehouse.dir": str(work / "spark"),
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
    }).getOrCreate()


class Spark:
    def __init__(self, session: Any, catalog: Catalog) -> None:
        self.session, self.name = session, catalog.name
        properties = {"type": "rest", "uri": catalog.url, "cache-enabled": "false", "s3.endpoint": f"http://{catalog.s3}", "s3.path-style-access": "true"}
        if catalog.user:
            properties |= {"rest.auth.type": "basic", "rest.auth.basic.username": catalog.user, "rest.auth.basic.password": catalog.password}
        session.conf.set(f"spark.sql.catalog.{self.name}", "org.apache.iceberg.spark.SparkCatalog")
        for name, value in properties.items():
            session.conf.set(f"spark.sql.catalog.{self.name}.{name}", value)

    def sql(self, query: str) -> list[Row]:
        return rows_of(self.session.sql(query).toArrow())

    def call(self, procedure: str, table: str, *arguments: str) -> Row:
        named = ", ".join([f"table => 'millrace.{table}'", *arguments])
        return self.sql(f"CALL {self.name}.system.{procedure}({named})")[0]

    def tables(self) -> list[str]:
        return sorted(row["tableName"] for row in self.sql(f"SHOW TABLES IN {self.name}.millrace"))

    def read(self, table: str, where: str = "true") -> list[Row]:
        return self.sql(f"SELECT * FROM {self.name}.millrace.`{table}` WHERE {where}")
