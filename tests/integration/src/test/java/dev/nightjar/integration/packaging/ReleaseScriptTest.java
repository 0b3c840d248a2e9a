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
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the preconditions of {@code packaging/release} in a minimal repository. The script checks its own output. */
@Tag("packaging")
class ReleaseScriptTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final String CHANGELOG = "## 1.2.3 - 2026-01-31\n\nNews.\n";

    /** Isolates git from the user's configuration, which may require signed commits. */
    private static final Map<String, String> ENVIRONMENT =
            Map.of("GIT_CONFIG_GLOBAL", "/dev/null", "GIT_CONFIG_SYSTEM", "/dev/null");

    @TempDir
    Path checkout;

    @BeforeEach
    void copyScript() throws IOException {
        Files.copy(
                ToolCache.module().resolve("../../packaging/release"),
                Files.createDirectory(checkout.resolve("packaging")).resolve("release"));
        // Looking for the JDK is the first step after the preconditions.
        Files.writeString(
                Files.createDirectory(checkout.resolve("build-support")).resolve("find-jdk"),
                "echo accepted; exit 0\n");
    }

    @Test
    void clean_checkout_with_a_dated_changelog_entry_is_accepted() throws IOException {
        commit("1.2.3", CHANGELOG);

        assertThat(shell("bash packaging/release").output()).isEqualTo("accepted\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"CHANGELOG.md", "untracked.txt"})
    void uncommitted_change_is_refused(String file) throws IOException {
        commit("1.2.3", CHANGELOG);
        Files.writeString(checkout.resolve(file), CHANGELOG + "More.\n");

        assertRefused("the working tree has changes", file);
    }

    @Test
    void tag_must_name_the_version() throws IOException {
        commit("1.2.3", CHANGELOG);

        assertThat(shell("bash packaging/release --tag=v1.2.3").output()).isEqualTo("accepted\n");
        for (String tag : List.of("1.2.3", "v1.2", "v1.2.30", "v1.2.3-rc.1")) {
            Commands.Result result = shell("bash packaging/release --tag=" + tag);
            assertThat(result.exitCode()).isEqualTo(1);
            assertThat(result.errors()).contains("the tag is " + tag);
        }
    }

    @Test
    void snapshot_version_is_refused() throws IOException {
        commit("1.2.3-SNAPSHOT", CHANGELOG.replace("1.2.3", "1.2.3-SNAPSHOT"));

        assertRefused("1.2.3-SNAPSHOT is a development version");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "## 1.2.30 - 2026-01-31\n\nNews.\n",
                "## 1.2.3 - Unreleased\n\nNews.\n",
                "## 1.2.3 - 2026-01-31\n\n## 1.2.2 - 2026-01-01\n\nNews.\n"
            })
    void version_without_a_dated_changelog_entry_is_refused(String changelog) throws IOException {
        commit("1.2.3", changelog);

        assertRefused("CHANGELOG.md has no entry for 1.2.3");
    }

    @Test
    void directory_without_git_is_refused() {
        assertRefused("is not a git checkout");
    }

    @Test
    void help_succeeds_and_an_unknown_argument_fails() {
        Commands.Result help = shell("bash packaging/release --help");
        Commands.Result unknown = shell("bash packaging/release --publish");

        assertThat(help.exitCode()).isZero();
        assertThat(help.output()).startsWith("Usage: packaging/release");
        assertThat(unknown.exitCode()).isEqualTo(2);
        assertThat(unknown.errors()).isEqualTo(help.output());
    }

    private void commit(String version, String changelog) throws IOException {
        Files.writeString(checkout.resolve("pom.xml"), "<project>\n  <version>" + version + "</version>\n</project>\n");
        Files.writeString(checkout.resolve("CHANGELOG.md"), changelog);
        Commands.Result result =
                shell("git init && git add . && git -c user.name=Test -c user.email=test@example.com commit -m Test");
        assertThat(result.exitCode()).as(result.errors()).isZero();
    }

    private void assertRefused(String... messages) {
        Commands.Result result = shell("bash packaging/release");

        assertThat(result.exitCode()).isEqualTo(1);
        assertThat(result.errors()).contains(messages);
    }

    private Commands.Result shell(String command) {
        return Commands.tryRun(checkout, TIMEOUT, List.of("sh", "-c", command), ENVIRONMENT);
    }
}
