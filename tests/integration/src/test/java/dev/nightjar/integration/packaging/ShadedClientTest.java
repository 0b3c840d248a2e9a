/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs applications with the published client jar. Each JVM must exit by itself and print no warning. */
@Tag("packaging")
class ShadedClientTest {
    private static final Path SOURCES = ToolCache.module().resolve("src/test/resources/client-hosts");
    private static final String CURRENT_JDK = System.getProperty("java.home");

    private static CertificateFiles certificates;
    private static ServerUnderTest server;

    @TempDir
    Path classes;

    @BeforeAll
    static void startServer(@TempDir Path directory) {
        certificates = new CertificateFiles(directory.resolve("tls"));
        server = ServerKind.NIGHTJAR.newServer(
                directory.resolve("server"),
                List.of(
                        "--cert-file=" + certificates.certificate("server"),
                        "--key-file=" + certificates.key("server")));
        server.start();
    }

    @AfterAll
    static void stopServer() {
        server.close();
    }

    static List<String> jdks() {
        return List.of(HostApplications.olderJdk(), CURRENT_JDK);
    }

    /** An unconfigured Logback prints DEBUG, at which Netty would log the contents of each frame. */
    @ParameterizedTest
    @MethodSource("jdks")
    void client_needs_only_slf4j_and_its_libraries_are_silent(String jdk) {
        String libraries = HostApplications.path(HostApplications.LOGGING, "api", "client");

        assertThat(runOnClassPath(jdk, libraries, "Alone"))
                .contains("read hello")
                .doesNotContain(".io.netty.", ".io.grpc.");
    }

    /** Not on Java 17, whose method handle cache retains a record class that has been compared. */
    @Test
    void closed_client_lets_its_class_loader_be_collected() {
        String libraries = HostApplications.path(HostApplications.LOGGING, "api", "client");

        assertThat(runOnClassPath(CURRENT_JDK, libraries, "Undeployed")).contains("read hello", "unloaded");
    }

    /** Covers the dependency conflicts of jetcd#1370 and jetcd#1542. */
    @Test
    void client_shares_an_older_jvm_with_jetcd_and_its_libraries() {
        String jetcd = "(jetcd|vertx|grpc|netty|proto|protobuf|guava|failureaccess|failsafe|perfmark|gson|jackson)-.*";
        String libraries = HostApplications.path(jetcd + "|" + HostApplications.LOGGING, "api", "client");

        assertThat(runOnClassPath(HostApplications.olderJdk(), libraries, "BesideJetcd"))
                .contains("read jetcd");
    }

    @Test
    void client_shares_the_module_path_with_the_embedded_server_and_the_junit_extension() {
        String libraries = HostApplications.path(HostApplications.LOGGING, "api", "client", "embedded", "junit");
        HostApplications.compile(
                List.of(SOURCES.resolve("modular/module-info.java"), SOURCES.resolve("modular/app/Main.java")),
                "--module-path=" + libraries,
                classes);

        assertThat(run(CURRENT_JDK, "-p", classes + File.pathSeparator + libraries, "-m", "app/app.Main"))
                .contains("read embedded");
    }

    private String runOnClassPath(String jdk, String libraries, String main) {
        HostApplications.compile(
                List.of(SOURCES.resolve(main + ".java")),
                "--class-path=" + libraries + File.pathSeparator + SOURCES,
                classes);
        return run(
                jdk,
                "-XX:SoftRefLRUPolicyMSPerMB=0", // lets a class loader be collected without heap pressure
                "--class-path=" + classes + File.pathSeparator + libraries,
                main,
                "https://127.0.0.1:" + server.clientPort(),
                certificates.authority().toString());
    }

    private String run(String jdk, String... arguments) {
        List<String> command = new ArrayList<>(List.of(jdk + "/bin/java", "-XX:TieredStopAtLevel=1"));
        command.addAll(List.of(arguments));
        Commands.Result result = Commands.tryRun(classes, Duration.ofMinutes(3), command, Map.of());

        // The JVM announces options from the environment.
        assertThat(result.errors().lines()).allMatch(line -> line.contains("Picked up "));
        assertThat(result.exitCode()).as(result.output()).isZero();
        return result.output();
    }
}
