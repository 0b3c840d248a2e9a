<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.nightjar</groupId>
    <artifactId>nightjar-published</artifactId>
    <version>0.6.0</version>
    <relativePath>../../build-support/published/pom.xml</relativePath>
  </parent>

  <artifactId>nightjar-api</artifactId>
  <name>Nightjar API</name>
  <description>The Store API and the recipes, shared by the client and the embedded server.</description>

  <properties>
    <nightjar.package>dev.nightjar</nightjar.package>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>${project.build.directory}/license</directory>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <!-- This jar is not shaded, and a new one makes Maven compile all its users again. -->
          <forceCreation>false</forceCreation>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
