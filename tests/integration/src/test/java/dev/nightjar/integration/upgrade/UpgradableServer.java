/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.driver.Commands;
import dev.nightjar.integration.driver.NightjarProcess;
import dev.nightjar.integration.driver.ToolCache;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A server that runs an earlier release until it is switched to this build. Not thread-safe. */
final class UpgradableServer extends NightjarProcess {
    private static final Path ROOT = ToolCache.module().resolve("../..");
    private static final Path RELEASES = ROOT.resolve("build-support/previous-releases");
    private static final Duration BUILD_TIMEOUT = Duration.ofMinutes(10);

    /** The JVMs here exit before the optimizing compiler has paid for its CPU time. */
    private static final String QUICK_JIT = "-XX:TieredStopAtLevel=1";

    private final String version;
    private boolean upgraded;

    /** Takes a version that {@code build-support/previous-releases} lists. */
    UpgradableServer(String version, Path directory, List<String> flags) {
        super(directory, flags);
        this.version = version;
    }

    /** Selects the version for subsequent starts. */
    void setUpgraded(boolean upgraded) {
        this.upgraded = upgraded;
    }

    @Override
    protected List<String> program() {
        return upgraded ? super.program() : oldProgram(version);
    }

    /** Returns the command that runs the launcher of a release, without arguments. */
    static List<String> oldProgram(String version) {
        Path release = ToolCache.get("release-" + version, List.of(RELEASES), target -> build(version, target));
        return List.of(
                javaTool("java"),
                "@" + release.resolve("common.options"),
                "@" + release.resolve("server.options"),
                QUICK_JIT,
                "-cp",
                release.resolve("nightjar-launcher.jar").toString(),
                "dev.nightjar.launcher.Main");
    }

    /** Keeps only the files that run the server, none of which refers to its location. */
    private static void build(String version, Path target) {
        try {
            Path sources = Files.createDirectory(target.resolve("sources"));
            buildJar(version, sources);
            for (String name : List.of(
                    "server/launcher/target/dist/nightjar-launcher.jar",
                    "packaging/tree/lib/common.options",
                    "packaging/tree/lib/server.options")) {
                Path file = sources.resolve(name);
                Files.move(file, target.resolve(file.getFileName()));
            }
            var _ = Commands.run(target, BUILD_TIMEOUT, List.of("rm", "-rf", sources.toString()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Builds the server jar with the release's own POMs and dependencies, without tests. */
    private static void buildJar(String version, Path sources) {
        String extract = "set -o pipefail; git archive $(sed -n \"s/^$1 //p\" \"$2\") | tar -xf - -C \"$3\"";
        var _ = Commands.run(
                ROOT,
                BUILD_TIMEOUT,
                List.of("bash", "-c", extract, "-", version, RELEASES.toString(), sources.toString()));
        List<String> command = new ArrayList<>(List.of(
                sources.resolve("mvnw").toString(),
                "--batch-mode",
                "--projects=server/launcher",
                "--also-make",
                "--threads=2",
                "-Pdist",
                "-Dmaven.test.skip=true",
                "package"));
        String repository = System.getProperty("nightjar.maven.repository");
        if (repository != null) {
            command.add("-Dmaven.repo.local=" + repository);
        }
        String settings = System.getProperty("nightjar.maven.settings", "");
        if (Files.isRegularFile(Path.of(settings))) {
            command.add("--settings=" + settings);
        }
        Map<String, String> environment = Map.of(
                "JAVA_HOME",
                System.getProperty("java.home"),
                "MAVEN_OPTS",
                System.getenv().getOrDefault("MAVEN_OPTS", "") + " " + QUICK_JIT);
        Commands.Result result = Commands.tryRun(sources, BUILD_TIMEOUT, command, environment);
        assertThat(result.exitCode())
                .as("%s%n%s", result.output(), result.errors())
                .isZero();
    }
}
