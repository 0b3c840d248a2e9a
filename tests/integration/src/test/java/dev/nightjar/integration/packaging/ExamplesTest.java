/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Builds copies of the projects in {@code examples/} against the jars and POMs of this build. These are installed into
 * a repository under {@code target}, which is chained before the user's, so that the user's stays unchanged.
 */
@Tag("packaging")
class ExamplesTest {
    private static final Path ROOT = ToolCache.module().resolve("../..").normalize();
    private static final Path REPOSITORY = ToolCache.module().resolve("target/tools/maven-repository");
    private static final Duration BUILD_TIMEOUT = Duration.ofMinutes(10);
    private static final List<String> OLDER_JAVA = List.of("java-17", "spring-boot-3");
    private static final String BASELINE = "-without-nightjar";
    private static final String DEPENDENCIES = "target/dependencies.txt";
    private static final Pattern TEST_CASE =
            Pattern.compile("<testcase name=\"([^\"]*)\".*?(/>|</testcase>)", Pattern.DOTALL);

    /** Added to the copy of an example, to record in its report which program runs the server. */
    private static final String CHILD_JVM_TEST = """
            package com.example;

            @dev.nightjar.junit.NightjarTest
            class ChildJvmTest {
                @org.junit.jupiter.api.Test
                void printsTheExecutable(@dev.nightjar.junit.Endpoints String endpoints) {
                    ProcessHandle.current().children().forEach(child ->
                            System.out.append("child: " + child.info().command().orElseThrow() + "\\n"));
                }
            }
            """;

    @TempDir
    static Path copies;

    /** A cold cache downloads Spring Boot twice. */
    @BeforeAll
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    static void build() throws IOException {
        for (String module : PublishedArtifacts.MODULES) {
            install(module);
        }
        install("runtime");
        install("bom");
        StringBuilder modules = new StringBuilder();
        for (String example : examples()) {
            copy(ROOT.resolve("examples").resolve(example), copies.resolve(example));
            writeBaseline(example);
            modules.append("<module>%1$s</module><module>%1$s%2$s</module>".formatted(example, BASELINE));
        }
        Files.writeString(copies.resolve("pom.xml"), """
                <project>
                  <modelVersion>4.0.0</modelVersion>
                  <groupId>com.example</groupId><artifactId>all</artifactId><version>1</version>
                  <packaging>pom</packaging>
                  <modules>%s</modules>
                </project>
                """.formatted(modules));

        Files.writeString(copies.resolve("java-17/src/test/java/com/example/ChildJvmTest.java"), CHILD_JVM_TEST);

        // A POM can activate dependencies by JDK, so each baseline is resolved on the JDK of its example.
        List<String> older = OLDER_JAVA.stream()
                .flatMap(name -> Stream.of(name, name + BASELINE))
                .toList();
        maven(System.getProperty("java.home"), "--threads=2", "--projects=!" + String.join(",!", older));
        maven(
                HostApplications.olderJdk(),
                "--projects=" + String.join(",", older),
                "-Dnightjar.cache.dir=" + copies.resolve("my cache"));
    }

    static List<String> examples() throws IOException {
        try (Stream<Path> files = Files.list(ROOT.resolve("examples"))) {
            return files.filter(file -> Files.exists(file.resolve("pom.xml")))
                    .map(file -> file.getFileName().toString())
                    .sorted()
                    .toList();
        }
    }

    private static void install(String module) throws IOException {
        String version = PublishedArtifacts.version();
        Path directory = Files.createDirectories(REPOSITORY.resolve("dev/nightjar/nightjar-" + module + "/" + version));
        String name = "nightjar-" + module + "-" + version;
        if (!module.equals("bom")) {
            Path jar = module.equals("runtime") ? PublishedArtifacts.runtimeJar() : PublishedArtifacts.jar(module);
            Files.copy(jar, directory.resolve(jar.getFileName()), StandardCopyOption.REPLACE_EXISTING);
        }
        Files.copy(
                PublishedArtifacts.pom(module), directory.resolve(name + ".pom"), StandardCopyOption.REPLACE_EXISTING);
    }

    private static void copy(Path example, Path target) throws IOException {
        try (Stream<Path> files = Files.walk(example)) {
            for (Path file : files.filter(file -> !file.startsWith(example.resolve("target")))
                    .toList()) {
                Files.copy(file, target.resolve(example.relativize(file)));
            }
        }
    }

    /** Writes a project without sources that has the example's dependencies except Nightjar. */
    private static void writeBaseline(String example) throws IOException {
        String pom = Files.readString(copies.resolve(example).resolve("pom.xml"));
        assertThat(pom).as(example).contains("<version>" + PublishedArtifacts.version() + "</version>");
        Files.writeString(
                Files.createDirectories(copies.resolve(example + BASELINE)).resolve("pom.xml"),
                pom.replaceAll("(?s)<dependency>\\s*<groupId>dev\\.nightjar<.*?</dependency>", "")
                        .replace(
                                ">" + example + "</artifactId>",
                                ">" + example + BASELINE + "</artifactId><packaging>pom</packaging>"));
    }

    private static void maven(String javaHome, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                ROOT.resolve("mvnw").toString(),
                "--batch-mode",
                "-Dmaven.test.failure.ignore=true",
                "-DoutputFile=" + DEPENDENCIES,
                "test",
                "org.apache.maven.plugins:maven-dependency-plugin:3.7.0:list"));
        command.addAll(List.of(arguments));
        run(javaHome, command);
    }

    /** Runs a command in which Maven uses the artifacts of this build, and returns its output. */
    private static String run(String javaHome, List<String> command) {
        String settings = System.getProperty("nightjar.maven.settings", "");
        Map<String, String> environment = Map.of(
                "MAVEN_ARGS",
                System.getenv().getOrDefault("MAVEN_ARGS", "") + " -Dmaven.repo.local=" + REPOSITORY
                        + " -Dmaven.repo.local.tail=" + System.getProperty("nightjar.maven.repository")
                        + (Files.isRegularFile(Path.of(settings)) ? " --settings=" + settings : ""),
                "JAVA_HOME",
                javaHome,
                "JAVA_HOME_25", // for the examples without nightjar-runtime, wherever this JDK is installed
                System.getProperty("java.home"),
                "MAVEN_OPTS",
                System.getenv().getOrDefault("MAVEN_OPTS", "") + " -XX:TieredStopAtLevel=1",
                "JAVA_TOOL_OPTIONS", // also saves CPU time in the JVMs of the examples' tests and of the demo
                System.getenv().getOrDefault("JAVA_TOOL_OPTIONS", "") + " -XX:TieredStopAtLevel=1");
        Commands.Result result = Commands.tryRun(copies, BUILD_TIMEOUT, command, environment);
        assertThat(result.exitCode())
                .as("%s%n%s", result.output(), result.errors())
                .isZero();
        return result.output();
    }

    /** Reports each test of each example as a dynamic test, so that it appears in the results. */
    @TestFactory
    List<DynamicTest> the_tests_of_the_examples_pass() throws IOException {
        List<DynamicTest> tests = new ArrayList<>();
        for (String example : examples()) {
            List<MatchResult> cases =
                    TEST_CASE.matcher(reports(example)).results().toList();
            assertThat(cases).as("the tests of " + example).isNotEmpty();
            for (MatchResult result : cases) {
                tests.add(DynamicTest.dynamicTest(
                        example + ": " + result.group(1),
                        () -> assertThat(result.group()).doesNotContain("<failure", "<error", "<skipped")));
            }
        }
        return tests;
    }

    @Test
    void leader_election_script_shows_that_the_instances_survive() {
        String script = ROOT.resolve("examples/leader-election/run").toString();

        assertThat(run(System.getProperty("java.home"), List.of(script, "--no-install")))
                .containsSubsequence("a: elected", "Killing", "a: color is blue", "a: no longer the leader")
                .containsSubsequence("b: color is green (follower)", "Killing", "b: color is blue", "b: elected");
    }

    @Test
    void embedded_cluster_script_shows_that_the_job_survives() {
        String script = ROOT.resolve("examples/embedded-cluster/run").toString();

        assertThat(run(System.getProperty("java.home"), List.of(script, "--no-install")))
                .containsSubsequence(": invoice ", "Killing", "elected", "deleting", "elected", "gracefully")
                .containsSubsequence("gracefully", "no longer the leader", "No invoice number was issued twice");
    }

    @Test
    void comparison_with_curator_measures_both_systems() {
        String script = ROOT.resolve("bench/curator/run").toString();

        assertThat(run(System.getProperty("java.home"), List.of(script, "--no-install", "--quick")))
                .containsPattern("Handover after SIGKILL \\(s\\)( \\| [\\d.]+){2} \\|");
        assertThat(run(System.getProperty("java.home"), List.of(script, "--no-install", "--quick", "--recipes")))
                .containsPattern("QUEUE contended \\(per second\\)( \\| [\\d.]+){3} \\|");
    }

    @ParameterizedTest
    @FieldSource("OLDER_JAVA")
    void example_ran_on_an_older_jdk(String example) throws IOException {
        assertThat(reports(example)).containsPattern("name=\"java.specification.version\" value=\"(17|21)\"");
    }

    @Test
    void java_17_example_ran_its_server_on_the_runtime_dependency() throws IOException {
        assertThat(reports("java-17")).contains("child: " + copies.toRealPath().resolve("my cache/runtimes"));
    }

    private static String reports(String example) throws IOException {
        StringBuilder all = new StringBuilder();
        try (var files = Files.newDirectoryStream(copies.resolve(example + "/target/surefire-reports"), "TEST-*.xml")) {
            for (Path file : files) {
                all.append(Files.readString(file));
            }
        }
        return all.toString();
    }

    @ParameterizedTest
    @MethodSource("examples")
    void nightjar_changes_no_other_dependency_except_slf4j(String example) throws IOException {
        assertThat(otherDependencies(example)).isNotEmpty().isEqualTo(otherDependencies(example + BASELINE));
    }

    /** Returns the coordinates and scope of each dependency other than Nightjar and slf4j-api. */
    private static List<String> otherDependencies(String project) throws IOException {
        return Files.readAllLines(copies.resolve(project).resolve(DEPENDENCIES)).stream()
                .map(line -> line.strip().replaceFirst("[\\s\\e].*", ""))
                .filter(id -> id.contains(":jar:"))
                .filter(id -> !id.startsWith("dev.nightjar:") && !id.startsWith("org.slf4j:slf4j-api:"))
                .sorted()
                .toList();
    }
}
