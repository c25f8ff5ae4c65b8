"""Class paths from Maven Central, and the drivers that are compiled against them."""

import shutil
import subprocess
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
PLACE = TESTS.parent / "build" / "bench"
SOURCES = TESTS / "bench" / "java"
APACHE_VERSION, KAFKA_VERSION = "5.5.0", "4.1.0"
APACHE, KAFKA = f"apache-{APACHE_VERSION}", f"kafka-{KAFKA_VERSION}"
PROXY, GRPC = f"proxy-{APACHE_VERSION}", "grpc-sdk"
CLIENT = f"client-{APACHE_VERSION}"

# The project file, Maven's argument, and the drivers.
RECIPES = {
    APACHE: (TESTS / "interop/apache/pom.xml", f"-Drocketmq.version={APACHE_VERSION}", []),
    CLIENT: (TESTS / "interop/java/pom.xml", f"-Drocketmq.version={APACHE_VERSION}",
             ["StockDriver"]),
    PROXY: (TESTS / "interop/grpc/pom.xml", "-Pproxy", []),
    GRPC: (TESTS / "interop/grpc/pom.xml", "-Pjava", ["StockGrpcDriver"]),
    KAFKA: (SOURCES / "pom.xml", f"-Dkafka.version={KAFKA_VERSION}", ["KafkaDriver"]),
}
SHARED = ["Pace", "Latencies", "Application"]


def class_path(name: str) -> str:
    return f"{PLACE / name}:{PLACE / name}/*"


def install(name: str) -> Path:
    """Returns the folder of the jars. Only the first call needs the network."""
    project, argument, drivers = RECIPES[name]
    folder = PLACE / name
    if not folder.is_dir():
        part = PLACE / f"{name}.part"
        shutil.rmtree(part, ignore_errors=True)
        subprocess.run(["mvn", "-q", "-B", "-f", project, argument, "dependency:copy-dependencies",
                        "-DincludeScope=runtime", f"-DoutputDirectory={part}"], check=True)
        part.rename(folder)
    if drivers:
        sources = [SOURCES / f"{each}.java" for each in drivers + SHARED]
        built = folder / "Pace.class"
        if not built.exists() or any(s.stat().st_mtime > built.stat().st_mtime for s in sources):
            subprocess.run(["javac", "-proc:none", "-cp", class_path(name), "-d", folder, *sources],
                           check=True)
    return folder
