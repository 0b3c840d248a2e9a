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

/** Runs {@code ./check} in a checkout whose Maven only prints lines and writes a report. */
@Tag("fixtures")
@Tag("full")
class CheckScriptTest {
    private static final Path ROOT = Path.of("../..");
    private static final String JAVA_HOME = System.getProperty("java.home");
    private static final String REPORTS = "server/core/target/surefire-reports";

    @TempDir
    Path home;

    @BeforeEach
    void copyScripts() throws IOException {
        Files.createDirectory(home.resolve("build-support"));
        for (String file :
                List.of("check", "build-support/find-jdk", "build-support/jobs", "build-support/TestSummary.java")) {
            Files.copy(ROOT.resolve(file), home.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
        }
    }

    @Test
    void passing_run_prints_a_line_for_each_module_and_the_summary() throws Exception {
        writeMaven(0, "[INFO] Building Nightjar core 1.0 [1/2]\n[INFO] noise", """
                <testcase classname="a.SomeTest" name="passes"><system-out>a log line</system-out></testcase>
                <testcase classname="a.SomeTest" name="aborts"><skipped/></testcase>""");

        assertThat(run(0, "./check")).matches("""
                 +\\d+:\\d\\d +\\[1/2] Nightjar core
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
        @Tag("soak")
        void repetition() {}
    }

    @Test
    void test_that_did_not_run_fails_a_complete_run_unless_it_is_tagged_soak() throws Exception {
        Path classes = Files.createDirectories(home.resolve("server/core/target/test-classes"));
        for (Class<?> type : List.of(Contract.class, Sample.class)) {
            Path file = Path.of("target/test-classes", type.getName().replace('.', '/') + ".class");
            Files.copy(file, classes.resolve(file.getFileName()));
        }
        writeMaven(0, "", "<testcase classname='%s' name='reported'/>".formatted(Sample.class.getName()));
        var _ = run(0, "./mvnw");

        String java = JAVA_HOME + "/bin/java";
        assertThat(run(1, java, "-Dstatus=0", "-Dcomplete=true", "build-support/TestSummary.java", "server/core"))
                .contains("Sample#excluded is in no tier", "Sample#inherited is in no tier")
                .endsWith("1 passed, 2 failed, 0 skipped\n");
    }

    private void writeMaven(int status, String output, String testCases) throws IOException {
        Files.writeString(home.resolve("output"), output + "\n");
        Files.writeString(
                home.resolve("report"), "<testsuite name='a.SomeTest' time='1'>" + testCases + "</testsuite>");
        Files.createDirectories(home.resolve("server/core"));
        String script = "#!/bin/sh\ncat output\nmkdir -p %1$s\ncp report %1$s/TEST-a.xml\nexit %2$d\n"
                .formatted(REPORTS, status);
        Files.setPosixFilePermissions(
                Files.writeString(home.resolve("mvnw"), script), PosixFilePermissions.fromString("rwxr-xr-x"));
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
