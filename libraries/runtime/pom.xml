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

  <artifactId>nightjar-runtime</artifactId>
  <!-- There is no main jar. Each platform's jar has a classifier. -->
  <packaging>pom</packaging>
  <name>Nightjar runtime</name>
  <description>A trimmed Java runtime on which nightjar-junit runs its servers if the tests use Java 17 or 21.</description>
  <licenses>
    <license>
      <name>GPL-2.0-only WITH Classpath-exception-2.0</name>
      <url>https://openjdk.org/legal/gplv2+ce.html</url>
    </license>
  </licenses>

  <properties>
    <!-- A runtime for glibc does not start on Alpine's musl, nor the reverse. -->
    <os.detection.classifierWithLikes>alpine</os.detection.classifierWithLikes>
    <nightjar.runtime.contents>${project.build.directory}/contents</nightjar.runtime.contents>
  </properties>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>flatten-maven-plugin</artifactId>
        <configuration>
          <updatePomFile>true</updatePomFile>
          <pomElements>
            <dependencies>remove</dependencies>
          </pomElements>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- Pass -Dnightjar.runtime.skip to build the other libraries with a JDK that cannot run jlink. -->
      <id>link</id>
      <activation>
        <property>
          <name>!nightjar.runtime.skip</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <!-- Not a build extension, which Maven would load for builds of the other modules too. -->
            <groupId>kr.motd.maven</groupId>
            <artifactId>os-maven-plugin</artifactId>
            <version>1.7.1</version>
            <executions>
              <execution>
                <phase>prepare-package</phase>
                <goals>
                  <goal>detect</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <executions>
              <execution>
                <goals>
                  <goal>compile</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>exec-maven-plugin</artifactId>
            <executions>
              <execution>
                <phase>${nightjar.shade.phase}</phase>
                <goals>
                  <goal>java</goal>
                </goals>
                <configuration>
                  <mainClass>dev.nightjar.runtime.RuntimeLinker</mainClass>
                  <arguments>
                    <argument>${os.detected.classifier}</argument>
                    <argument>${nightjar.runtime.contents}</argument>
                  </arguments>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-jar-plugin</artifactId>
            <executions>
              <execution>
                <phase>${nightjar.shade.phase}</phase>
                <goals>
                  <goal>jar</goal>
                </goals>
                <configuration>
                  <classifier>${os.detected.classifier}</classifier>
                  <classesDirectory>${nightjar.runtime.contents}</classesDirectory>
                  <archive combine.self="override">
                    <addMavenDescriptor>false</addMavenDescriptor>
                    <manifestFile>${nightjar.runtime.contents}/META-INF/MANIFEST.MF</manifestFile>
                  </archive>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>

</project>
