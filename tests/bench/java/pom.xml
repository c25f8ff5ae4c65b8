<?xml version="1.0" encoding="UTF-8"?>
<!-- Only fetches jars: Kafka's broker and client, in the version that ../jars.py gives. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
    <modelVersion>4.0.0</modelVersion>
    <groupId>raftmq</groupId>
    <artifactId>bench</artifactId>
    <version>1</version>
    <packaging>pom</packaging>
    <dependencies>
        <dependency>
            <groupId>org.apache.kafka</groupId>
            <artifactId>kafka_2.13</artifactId>
            <version>${kafka.version}</version>
        </dependency>
    </dependencies>
</project>
