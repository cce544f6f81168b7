"""A standalone worker of Kafka Connect, from the installation of icebergtools.InstallDebezium."""

import subprocess
from pathlib import Path
from typing import Self

from cluster import Cluster

JSON = "org.apache.kafka.connect.json.JsonConverter"


def java_command(home: Path, *classpath: Path) -> list[str]:
    paths = ":".join(str(path) for path in (*classpath, home, home / "lib/*"))
    return ["java", "-Xmx768m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp", paths, "org.apache.kafka.connect.cli.ConnectStandalone"]


def avro_converters(cluster: Cluster) -> dict[str, str]:
    """Returns a connector's properties for Avro. A broker that is down fails a registration, which is then repeated."""
    properties = {"errors.retry.timeout": "120000"}
    for part in ("key", "value"):
        properties[f"{part}.converter"] = "AvroConverter"
        properties[f"{part}.converter.schema.registry.url"] = ",".join(f"http://{address}" for address in cluster.http)
    return properties


class Connect:
    """Runs while it is entered. Each connector is a dictionary of properties."""

    def __init__(self, home: Path, address: str, cluster: Cluster, connectors: list[dict[str, str]]) -> None:
        work = cluster.work
        worker = {
            "bootstrap.servers": ",".join(cluster.listen), "listeners": f"http://{address}", "plugin.discovery": "service_load",
            "offset.storage.file.filename": str(work / "connect.offsets"), "offset.flush.interval.ms": "2000",
            "key.converter": JSON, "value.converter": JSON,
        }
        self.command, self.log = java_command(home, work / "classes"), work / "connect.log"
        for properties in [worker, *connectors]:
            path = work / f"{properties.get('name', 'worker')}.properties"
            path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
            self.command.append(str(path))
        services = work / "classes/META-INF/services"
        services.mkdir(parents=True)
        (services / "org.apache.kafka.connect.storage.Converter").write_text("AvroConverter\n")

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
