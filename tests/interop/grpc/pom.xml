<?xml version="1.0" encoding="UTF-8"?>
<!-- Only fetches jars: the Java gRPC SDK, or with -P proxy Apache's servers. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>raftmq</groupId>
  <artifactId>grpc-interop</artifactId>
  <version>1</version>
  <profiles>
    <profile>
      <id>java</id>
      <dependencies>
        <dependency>
          <groupId>org.apache.rocketmq</groupId>
          <artifactId>rocketmq-client-java</artifactId>
          <version>5.2.2</version>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>proxy</id>
      <dependencies>
        <dependency>
          <groupId>org.apache.rocketmq</groupId>
          <artifactId>rocketmq-proxy</artifactId>
          <version>5.5.0</version>
        </dependency>
        <dependency>
          <groupId>org.apache.rocketmq</groupId>
          <artifactId>rocketmq-namesrv</artifactId>
          <version>5.5.0</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
