/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.CertificateFiles;
import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.NightjarProcess;
import dev.nightjar.verify.driver.SecurityMode;
import dev.nightjar.verify.driver.ToolCache;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A server that runs release 0.2.0 until it is switched to this build. Not thread-safe. */
final class UpgradableServer extends NightjarProcess {
    private static final Path ROOT = ToolCache.module().resolve("../..");
    private static final Path COMMIT_FILE = ROOT.resolve("build-support/previous-release");
    private static final Duration BUILD_TIMEOUT = Duration.ofMinutes(10);

    /** The JVMs here exit before the optimizing compiler has paid for its CPU time. */
    private static final String QUICK_JIT = "-XX:TieredStopAtLevel=1";

    private final @Nullable CertificateFiles certificates;
    private final String name;
    private boolean upgraded;

    UpgradableServer(Path directory, List<String> flags) {
        this(directory, flags, null);
    }

    /** @param certificates for mutual TLS; the peer certificate is the one named like the directory */
    UpgradableServer(Path directory, List<String> flags, @Nullable CertificateFiles certificates) {
        super(directory, flags);
        this.certificates = certificates;
        name = String.valueOf(directory.getFileName());
    }

    @Override
    protected List<String> commandLine() {
        List<String> command = new ArrayList<>(super.commandLine());
        if (certificates != null) {
            command.addAll(SecurityMode.CERTIFICATE.flags(certificates));
            command.addAll(List.of(
                    // The utilities that read metrics and truncate the log use plaintext.
                    "--listen-client-urls=https://" + endpoint() + ",http://" + endpoint(),
                    "--peer-cert-file=" + certificates.certificate(name),
                    "--peer-key-file=" + certificates.key(name),
                    "--peer-trusted-ca-file=" + certificates.authority()));
        }
        return command;
    }

    @Override
    protected ApiClient newClient() {
        return certificates == null ? super.newClient() : new ApiClient(endpoint(), certificates.client("alice"));
    }

    /** Selects the version for subsequent starts. */
    void setUpgraded(boolean upgraded) {
        this.upgraded = upgraded;
    }

    @Override
    protected List<String> program() {
        if (upgraded) {
            return super.program();
        }
        Path release = ToolCache.get("previous-release", List.of(COMMIT_FILE), UpgradableServer::build);
        return List.of(
                javaTool("java"),
                "@" + release.resolve("packaging/tree/lib/common.options"),
                "@" + release.resolve("packaging/tree/lib/server.options"),
                QUICK_JIT,
                "-cp",
                release.resolve("server/launcher/target/dist/nightjar-launcher.jar")
                        .toString(),
                "dev.nightjar.launcher.Main");
    }

    /** Builds the server jar with the release's own POMs and dependencies, without tests and static checks. */
    private static void build(Path target) {
        String extract = "set -o pipefail; git archive $(<\"$1\") | tar -xf - -C \"$2\""
                + " && sed -i.original '/-Xplugin:ErrorProne/d' \"$2/pom.xml\"";
        var _ = Commands.run(
                ROOT, BUILD_TIMEOUT, List.of("bash", "-c", extract, "-", COMMIT_FILE.toString(), target.toString()));
        List<String> command = new ArrayList<>(List.of(
                target.resolve("mvnw").toString(),
                "--batch-mode",
                "--projects=server/launcher",
                "--also-make",
                "--threads=2",
                "-Pdist",
                "-Dmaven.test.skip=true",
                "-Dspotless.skip=true",
                "-Dcheckstyle.skip=true",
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
        Commands.Result result = Commands.tryRun(target, BUILD_TIMEOUT, command, environment);
        assertThat(result.exitCode())
                .as("%s%n%s", result.output(), result.errors())
                .isZero();
    }
}
