/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code ./check} in a checkout whose Maven, in most tests, only prints lines and writes a report. */
@Tag("fixtures")
@Tag("packaging")
class CheckScriptTest {
    private static final Path ROOT = Path.of("../..");
    private static final String JAVA_HOME = System.getProperty("java.home");
    private static final String REPORTS = "server/mvcc/target/surefire-reports";

    @TempDir
    Path home;

    @BeforeEach
    void copyScripts() throws IOException {
        copy(
                "check",
                ".ci/run",
                "build-support/find-jdk",
                "build-support/jobs",
                "build-support/tools",
                "build-support/TestSummary.java");
        Files.createFile(Files.createDirectories(home.resolve("server/mvcc")).resolve("pom.xml"));
        Files.createFile(
                Files.createDirectories(home.resolve("target/pipeline")).resolve("PipelinedBuilder.class"));
        Files.writeString(home.resolve("build-support/suites"), """
                # Name Tools Paths
                one    sh    /peer/ \\
                             ^server/wire/
                two    sh    libraries/
                three  sh    tools/
                named  container-engine,kubernetes  Dockerfile
                """);
    }

    private void copy(String... files) throws IOException {
        for (String file : files) {
            Files.createDirectories(home.resolve(file).getParent());
            Files.copy(ROOT.resolve(file), home.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
        }
    }

    @Test
    void passing_run_prints_a_line_for_each_module_and_the_summary() throws Exception {
        writeMaven(0, "[INFO] Building Nightjar MVCC 1.0 [1/2]\n[INFO] noise", """
                <testcase classname="a.SomeTest" name="passes"><system-out>a log line</system-out></testcase>
                <testcase classname="a.SomeTest" name="aborts"><skipped/></testcase>""");

        assertThat(run(0, "./check")).matches("""
                 +\\d+:\\d\\d +\\[1/2] Nightjar MVCC
                The quick tier took \\d+:\\d\\d; its budget is 5:00.
                1 passed, 0 failed, 1 skipped
                """);
    }

    @Test
    void failure_prints_its_assertion_the_end_of_its_log_and_a_command() throws Exception {
        writeMaven(1, "", """
                <testcase classname="a.SomeTest" name="fails(int)[2]">
                <failure>expected 1\n\tat org.junit.Frame.run(Frame.java:1)\n\tat dev.nightjar.A.b(A.java:2)</failure>
                <system-out>first line\n%slast line</system-out></testcase>""".formatted("line\n".repeat(100)));

        assertThat(run(1, "./check", "-Dnightjar.seed=7"))
                .containsSubsequence(
                        "expected 1", "A.java:2", "last line", "./check --test 'SomeTest#fails' -Dnightjar.seed=7\n")
                .doesNotContain("Frame.java", "first line")
                .endsWith("0 passed, 1 failed, 0 skipped\n");
    }

    @Test
    void failure_outside_the_tests_prints_the_errors() throws Exception {
        writeMaven(
                1,
                "[WARNING] /a/B.java:[1,2] unused\n[INFO] BUILD FAILURE\n[ERROR] Failed to execute goal compile",
                "<testcase classname='a.SomeTest' name='passes'/>");

        assertThat(run(1, "./check"))
                .containsSubsequence("B.java:[1,2] unused", "Failed to execute goal compile")
                .endsWith("1 passed, 1 failed, 0 skipped\n");
    }

    @Test
    void run_without_tests_fails() throws Exception {
        writeMaven(0, "", "");

        assertThat(run(1, "./check")).contains("No test ran");
    }

    abstract static class Contract {
        @Test
        void inherited() {}
    }

    static class Sample extends Contract {
        @Test
        void reported() {}

        @Test
        @Tag("other")
        void excluded() {}

        @Test
        @Tag("other")
        @Tag("two")
        void slow() {}
    }

    @Test
    void test_that_did_not_run_fails_its_tier() throws Exception {
        copySample("server/mvcc");
        writeMaven(0, "", "<testcase classname='%s' name='reported'/>".formatted(Sample.class.getName()));
        var _ = run(0, "./mvnw");

        assertThat(summarize("gate"))
                .contains("Sample#excluded did not run", "Sample#inherited did not run")
                .endsWith("1 passed, 2 failed, 0 skipped\n");
        assertThat(summarize("two")).contains("Sample#slow did not run").endsWith("1 passed, 1 failed, 0 skipped\n");
    }

    private void copySample(String module) throws IOException {
        Path classes = Files.createDirectories(home.resolve(module).resolve("target/test-classes"));
        for (Class<?> type : List.of(Contract.class, Sample.class)) {
            Path file = Path.of("target/test-classes", type.getName().replace('.', '/') + ".class");
            Files.copy(file, classes.resolve(file.getFileName()));
        }
    }

    private String summarize(String tier) throws Exception {
        return run(
                1,
                JAVA_HOME + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-Dstatus=0",
                "-Dsuites=one two",
                "-Dreports=surefire-reports",
                "-Dcomplete=" + tier,
                "build-support/TestSummary.java",
                "server/mvcc");
    }

    @Test
    void all_suites_run_despite_a_failure_and_each_gets_a_line() throws Exception {
        writeScript("mvnw", """
                case "$*" in *-Dgroups=two*) ;; *) exit 1 ;; esac
                mkdir -p %1$s/two
                echo '<testsuite name="a" time="1"><testcase classname="a" name="b"/></testsuite>' >%1$s/two/TEST-a.xml
                """.formatted(REPORTS));
        copySample("server/renamed"); // its tests are not expected, because the directory has no POM

        assertThat(run(1, "./check", "--suite", "all"))
                .matches("(?s).*\none +FAILED +[\\d:]+\ntwo +passed +[\\d:]+\nthree +FAILED +[\\d:]+\n");
    }

    @Test
    void unknown_suite_is_refused_before_any_runs() throws Exception {
        assertThat(run(2, "./check", "--suite", "one", "four"))
                .isEqualTo("There is no suite four. The suites are: one two three named\n");
    }

    @Test
    void suite_that_needs_a_cluster_runs_only_when_named_and_says_what_is_missing() throws Exception {
        commit();
        Files.writeString(home.resolve("Dockerfile"), "");

        assertThat(run(0, "./check", "--changed", "HEAD")).contains("./check --suite named");
        assertThat(run(1, "env", "CONTAINER_ENGINE=false", "KUBECONFIG=", "./check", "--suite", "named"))
                .contains("CONTAINER_ENGINE", "set KUBECONFIG");
    }

    @Test
    void changed_paths_and_changed_tests_select_their_suites() throws Exception {
        writeMaven(0, "", "");
        Files.writeString(Files.createDirectories(home.resolve("server/wire")).resolve("Moved.java"), "class Moved {}");
        commit();
        Files.writeString(Files.createDirectories(home.resolve("docs")).resolve("README.md"), "");
        assertThat(run(0, "./check", "--changed", "HEAD")).isEqualTo("The changes select no suite.\n");

        Files.move(home.resolve("server/wire/Moved.java"), home.resolve("Moved.java"));
        commit();
        Files.writeString(home.resolve("NewTest.java"), "@Tag(\"three\")");
        assertThat(run(1, "./check", "--changed", "HEAD~")).startsWith("Suites: one three\n");
        assertThat(run(2, "./check", "--changed", "typo")).contains("no Git revision typo");
    }

    @Test
    void real_maven_tests_the_changed_modules_and_their_dependents_despite_a_failure() throws Exception {
        copy("mvnw", ".mvn/wrapper/maven-wrapper.properties", ".gitignore", "build-support/PipelinedBuilder.java");
        Files.delete(home.resolve("target/pipeline/PipelinedBuilder.class"));
        Files.writeString(
                home.resolve("pom.xml"),
                Files.readString(ROOT.resolve("pom.xml"))
                        .replaceFirst(
                                "(?s)<module>.*</module>",
                                "<module>server/mvcc</module><module>server/watch</module><module>server/state</module>"));
        writeModule("mvcc", "org.jspecify", "jspecify", true);
        writeModule("watch", "dev.nightjar", "nightjar-mvcc", true);
        writeModule("state", "dev.nightjar", "nightjar-watch", true);
        commit();
        assertThat(run(0, "./check", "--affected")).isEqualTo("Nothing has changed since HEAD.\n");

        writeModule("watch", "dev.nightjar", "nightjar-mvcc", false);
        assertThat(run(1, "./check", "--affected"))
                .contains("Maven failed", "FAILED watch.SomeTest", "state.SomeTest")
                .endsWith("1 passed, 1 failed, 0 skipped\n");

        Files.writeString(home.resolve("build-support/new"), "");
        commit();
        assertThat(run(1, "./check", "--affected", "HEAD~")).endsWith("2 passed, 1 failed, 0 skipped\n");
    }

    /** Writes a module with one dependency and one test. */
    private void writeModule(String name, String group, String artifact, boolean passes) throws IOException {
        Path module = home.resolve("server").resolve(name);
        Files.writeString(
                Files.createDirectories(module.resolve("src/test/java/" + name)).resolve("SomeTest.java"),
                "package %s; class SomeTest { @org.junit.jupiter.api.Test void test() { assert %s; } }"
                        .formatted(name, passes));
        String pom = Files.readString(ROOT.resolve("server/" + name + "/pom.xml"));
        Files.writeString(
                module.resolve("pom.xml"),
                pom.substring(0, pom.indexOf("<dependencies>")) + """
                <dependencies><dependency><groupId>%s</groupId><artifactId>%s</artifactId></dependency></dependencies>
                </project>""".formatted(group, artifact));
    }

    @Test
    void ci_runs_the_gate_and_then_the_next_suite_with_each_commit() throws Exception {
        writeScript("check", "echo \"$@\"");
        for (String suite : List.of("two", "three", "one")) {
            commit();
            assertThat(run(0, ".ci/run")).isEqualTo("--full\n--suite " + suite + "\n");
        }
        writeScript("check", "[ \"$1\" != --full ]");
        var _ = run(1, ".ci/run");
    }

    @Test
    void maven_keeps_exactly_the_suites_out_of_the_gate() throws IOException {
        List<String> suites = Files.readAllLines(ROOT.resolve("build-support/suites")).stream()
                .filter(line -> line.matches("[a-z].*"))
                .map(line -> line.substring(0, line.indexOf(' ')))
                .toList();
        assertThat(ROOT.resolve("pom.xml")).content().contains("<nightjar.suites>" + String.join(",", suites) + "<");
    }

    private void commit() throws Exception {
        var _ = run(0, "sh", "-ec", """
                git init
                git add .
                git -c user.name=a -c user.email=a@example.com -c commit.gpgSign=false commit --allow-empty -m a
                """);
    }

    private void writeMaven(int status, String output, String testCases) throws IOException {
        Files.writeString(home.resolve("output"), output + "\n");
        Files.writeString(
                home.resolve("report"), "<testsuite name='a.SomeTest' time='1'>" + testCases + "</testsuite>");
        Files.createDirectories(home.resolve("server/mvcc"));
        writeScript(
                "mvnw", "cat output\nmkdir -p %1$s\ncp report %1$s/TEST-a.xml\nexit %2$d".formatted(REPORTS, status));
    }

    private void writeScript(String name, String commands) throws IOException {
        Files.setPosixFilePermissions(
                Files.writeString(home.resolve(name), "#!/bin/sh\n" + commands),
                PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private String run(int expectedStatus, String... command) throws Exception {
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(home.toFile()).redirectErrorStream(true);
        builder.environment().put("JAVA_HOME", JAVA_HOME);
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isEqualTo(expectedStatus);
        return output;
    }
}
