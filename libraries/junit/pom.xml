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

  <artifactId>nightjar-junit</artifactId>
  <name>Nightjar for JUnit</name>
  <description>A JUnit 5 and 6 extension that runs etcd-compatible servers for tests, with fault injection.</description>

  <properties>
    <nightjar.package>dev.nightjar.junit</nightjar.package>
    <maven.compiler.testRelease>17</maven.compiler.testRelease>
    <!-- The slow tests mostly wait for elections and timeouts. -->
    <forkCount>2</forkCount>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-embedded</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-client</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <!-- Orders the reactor build. Its classifier is not known yet, so Surefire adds the contents below. -->
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-runtime</artifactId>
      <version>${project.version}</version>
      <type>pom</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <!-- Orders the reactor build, for JarContentsTest. -->
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-bom</artifactId>
      <version>${project.version}</version>
      <type>pom</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.etcd</groupId>
      <artifactId>jetcd-core</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-testkit</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <executions>
          <execution>
            <id>relocate</id>
            <configuration>
              <artifactSet>
                <includes>
                  <include>dev.nightjar:nightjar-testkit</include>
                </includes>
              </artifactSet>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>bundled-sources</id>
            <phase>${nightjar.shade.phase}</phase>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <!-- Runs the tests as a user would: against the published jars, without JVM flags. -->
            <id>default-test</id>
            <phase>${nightjar.packaged.phase}</phase>
            <configuration>
              <argLine combine.self="override"/>
              <classesDirectory>${project.build.directory}/${project.build.finalName}.jar</classesDirectory>
              <additionalClasspathElements>
                <element>${project.basedir}/../runtime/target/contents</element>
              </additionalClasspathElements>
              <environmentVariables>
                <NIGHTJAR_CACHE_DIR>${project.build.directory}/cache</NIGHTJAR_CACHE_DIR>
              </environmentVariables>
              <classpathDependencyExcludes>
                <exclude>dev.nightjar:nightjar-proto</exclude>
                <exclude>dev.nightjar:nightjar-base</exclude>
                <exclude>dev.nightjar:nightjar-fs</exclude>
                <exclude>dev.nightjar:nightjar-wire</exclude>
                <exclude>dev.nightjar:nightjar-consensus</exclude>
                <exclude>dev.nightjar:nightjar-mvcc</exclude>
                <exclude>dev.nightjar:nightjar-watch</exclude>
                <exclude>dev.nightjar:nightjar-state</exclude>
                <exclude>dev.nightjar:nightjar-backup</exclude>
                <exclude>dev.nightjar:nightjar-standby</exclude>
                <exclude>dev.nightjar:nightjar-gateway</exclude>
                <exclude>dev.nightjar:nightjar-config</exclude>
                <exclude>dev.nightjar:nightjar-peer</exclude>
                <exclude>dev.nightjar:nightjar-formats</exclude>
                <exclude>dev.nightjar:nightjar-network</exclude>
                <exclude>dev.nightjar:nightjar-bootstrap</exclude>
                <exclude>dev.nightjar:nightjar-replication</exclude>
                <exclude>dev.nightjar:nightjar-services</exclude>
                <exclude>dev.nightjar:nightjar-server</exclude>
                <exclude>dev.nightjar:nightjar-client-core</exclude>
                <exclude>dev.nightjar:nightjar-testkit</exclude>
                <exclude>dev.nightjar:nightjar-embedded:jar:unshaded:*</exclude>
              </classpathDependencyExcludes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- Always active. Dependencies of a profile stay out of the published POM. -->
      <id>bundled</id>
      <activation>
        <file>
          <exists>pom.xml</exists>
        </file>
      </activation>
      <dependencies>
        <dependency>
          <groupId>dev.nightjar</groupId>
          <artifactId>nightjar-testkit</artifactId>
        </dependency>
        <dependency>
          <groupId>dev.nightjar</groupId>
          <artifactId>nightjar-embedded</artifactId>
          <version>${project.version}</version>
          <classifier>unshaded</classifier>
          <scope>provided</scope>
        </dependency>
        <dependency>
          <groupId>org.junit.jupiter</groupId>
          <artifactId>junit-jupiter-api</artifactId>
          <scope>provided</scope>
        </dependency>
      </dependencies>
    </profile>
  </profiles>

</project>
