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

  <artifactId>nightjar-embedded</artifactId>
  <name>Nightjar embedded</name>
  <description>An etcd-compatible server and watchable key-value store that runs inside your JVM.</description>

  <properties>
    <nightjar.package>dev.nightjar.embedded</nightjar.package>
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
      <groupId>dev.nightjar</groupId>
      <artifactId>nightjar-wire</artifactId>
      <type>test-jar</type>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <!-- For modules that compile against the original signatures. -->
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
                  <!-- Native code -->
                  <exclude>io.netty:netty-tcnative-*</exclude>
                  <exclude>io.netty:netty-transport-*-epoll</exclude>
                  <!-- Annotations -->
                  <exclude>org.jspecify:jspecify</exclude>
                  <exclude>com.google.code.findbugs:jsr305</exclude>
                  <exclude>com.google.android:annotations</exclude>
                  <exclude>*:*-annotations</exclude>
                  <exclude>*:*_annotations</exclude>
                  <!-- Never loaded -->
                  <exclude>io.netty:netty-codec-socks</exclude>
                  <exclude>io.opentelemetry:opentelemetry-sdk-logs</exclude>
                  <exclude>io.opentelemetry:opentelemetry-sdk-metrics</exclude>
                </excludes>
              </artifactSet>
              <filters combine.children="append">
                <filter>
                  <artifact>com.alipay.sofa:jraft-core</artifact>
                  <excludes>
                    <exclude>com/alipay/sofa/jraft/rpc/impl/Bolt*</exclude>
                  </excludes>
                </filter>
                <filter>
                  <artifact>com.google.api.grpc:proto-google-common-protos</artifact>
                  <includes>
                    <include>com/google/api/Annotations*</include>
                    <include>com/google/api/CustomHttp*</include>
                    <include>com/google/api/Http*</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>dev.nightjar:nightjar-backup</artifact>
                  <excludes>
                    <!-- These need the AWS SDK. -->
                    <exclude>dev/nightjar/backup/objectstore/Aws*</exclude>
                    <exclude>dev/nightjar/backup/objectstore/S3Bucket*</exclude>
                  </excludes>
                </filter>
                <filter>
                  <artifact>io.grpc:grpc-services</artifact>
                  <includes>
                    <include>io/grpc/reflection/v1/**</include>
                  </includes>
                </filter>
              </filters>
              <transformers combine.children="append">
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/services/dev.nightjar.internal.org.slf4j.spi.SLF4JServiceProvider</resource>
                  <file>${project.basedir}/src/main/shade/slf4j-provider</file>
                </transformer>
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
      <plugin>
        <!-- This module's API is in the api module. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-javadoc-plugin</artifactId>
        <configuration>
          <sourcepath>${project.basedir}/../../common/api/src/main/java</sourcepath>
        </configuration>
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
          <artifactId>nightjar-server</artifactId>
        </dependency>
        <dependency>
          <groupId>dev.nightjar</groupId>
          <artifactId>nightjar-client-core</artifactId>
        </dependency>
      </dependencies>
    </profile>
  </profiles>

</project>
