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

  <artifactId>nightjar-client</artifactId>
  <name>Nightjar client</name>
  <description>A Java client for Nightjar and etcd, with failover, resuming watches and a local cache.</description>

  <properties>
    <nightjar.package>dev.nightjar.client</nightjar.package>
    <nightjar.relocated>dev.nightjar.client.internal</nightjar.relocated>
    <!-- The client calls the host's SLF4J directly. -->
    <nightjar.relocated.slf4j>org.slf4j</nightjar.relocated.slf4j>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-api</artifactId>
    </dependency>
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
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <!-- For tests that refer to the original class names. -->
            <id>unshaded</id>
            <goals>
              <goal>jar</goal>
            </goals>
            <configuration>
              <classifier>unshaded</classifier>
              <forceCreation>false</forceCreation>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <executions>
          <execution>
            <id>relocate</id>
            <configuration>
              <!-- Drops library classes that nothing refers to. JarContentsTest checks that none is needed. -->
              <minimizeJar>true</minimizeJar>
              <artifactSet>
                <excludes>
                  <exclude>dev.nightjar:nightjar-api</exclude>
                  <exclude>org.slf4j:slf4j-api</exclude>
                  <!-- Annotations -->
                  <exclude>org.jspecify:jspecify</exclude>
                  <exclude>com.google.code.findbugs:jsr305</exclude>
                  <exclude>com.google.android:annotations</exclude>
                  <exclude>*:*-annotations</exclude>
                  <exclude>*:*_annotations</exclude>
                  <!-- Never loaded -->
                  <exclude>io.netty:netty-codec-socks</exclude>
                </excludes>
              </artifactSet>
              <filters combine.children="append">
                <filter>
                  <!-- Netty then logs through JulLogger. Otherwise it would log each frame at DEBUG, passwords included. -->
                  <artifact>io.netty:netty-common</artifact>
                  <excludes>
                    <exclude>io/netty/util/internal/logging/*Slf4J*</exclude>
                  </excludes>
                </filter>
              </filters>
              <relocations combine.children="append">
                <relocation>
                  <!-- Hides it from Netty, whose JVM-wide listener would keep the application's class loader alive. -->
                  <pattern>jdk.jfr.FlightRecorder</pattern>
                  <shadedPattern>${nightjar.relocated}.AbsentFlightRecorder</shadedPattern>
                </relocation>
              </relocations>
              <transformers combine.children="append">
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/NOTICE</resource>
                  <file>${project.basedir}/src/main/shade/NOTICE</file>
                </transformer>
              </transformers>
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
          <artifactId>nightjar-client-core</artifactId>
        </dependency>
      </dependencies>
    </profile>
  </profiles>

</project>
