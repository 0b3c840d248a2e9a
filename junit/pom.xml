<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.nightjar</groupId>
    <artifactId>nightjar</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>

  <artifactId>nightjar-junit</artifactId>
  <name>Nightjar for JUnit</name>
  <description>A JUnit 5 and 6 extension that runs etcd-compatible servers for tests, with fault injection.</description>

  <properties>
    <!-- So that Java 17 and 21 can load the API. The server itself needs Java 25. -->
    <maven.compiler.release>17</maven.compiler.release>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-embedded</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-testkit</artifactId>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
