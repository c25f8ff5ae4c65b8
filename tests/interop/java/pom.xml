<?xml version="1.0" encoding="UTF-8"?>
<!-- Our own tests of the unmodified RocketMQ client. `-Drocketmq.version=` picks the client. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>raftmq</groupId>
  <artifactId>interop</artifactId>
  <version>1</version>
  <packaging>jar</packaging>
  <properties>
    <rocketmq.version>5.3.3</rocketmq.version>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.rocketmq</groupId>
      <artifactId>rocketmq-client</artifactId>
      <version>${rocketmq.version}</version>
    </dependency>
    <dependency>
      <!-- mqadmin. -->
      <groupId>org.apache.rocketmq</groupId>
      <artifactId>rocketmq-tools</artifactId>
      <version>${rocketmq.version}</version>
    </dependency>
  </dependencies>
  <build>
    <directory>${buildDir}</directory>
  </build>
</project>
