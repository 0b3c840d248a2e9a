/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Upload;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the offline commands of {@code nightjar} in this JVM, on the members of a {@link LocalCluster}. Thread-safe. */
public final class Restores {
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private Restores() {}

    static ClusterSettings settings(List<MemberPorts> ports, Path archive) {
        return new ClusterSettings(ports, null, Map.of())
                .with("heartbeat-interval", "50")
                .with("election-timeout", "500")
                .with("backup-url", url(archive))
                .with("backup-interval", "100ms");
    }

    static String url(Path archive) {
        return "file://" + archive.toUri().getRawPath().replaceFirst("/$", "");
    }

    static ApiClient connect(LocalMember member) {
        return new ApiClient(URI.create(member.endpoint()).getAuthority());
    }

    /** Runs a command, which must succeed. */
    static void nightjar(List<String> arguments) {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream stream = new PrintStream(output, true, UTF_8);
        try {
            // The only public entry point ends the JVM.
            Class<?> root = Class.forName("dev.nightjar.launcher.RootCommand");
            Constructor<?> constructor = root.getDeclaredConstructor(PrintStream.class, PrintStream.class, Map.class);
            Method run = root.getDeclaredMethod("run", List.class);
            constructor.setAccessible(true);
            run.setAccessible(true);
            Object exitCode = run.invoke(constructor.newInstance(stream, stream, Map.of()), arguments);
            assertThat(exitCode).as("%s: %s", arguments, output.toString(UTF_8)).isEqualTo(0);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot run " + arguments, e);
        }
    }

    /** Appends the options with which a restore command creates a member. */
    static List<String> forMember(List<String> command, LocalCluster cluster, int index) {
        List<String> arguments = new ArrayList<>(command);
        arguments.add("--name=m" + index);
        arguments.add("--data-dir=" + cluster.member(index).dataDirectory());
        arguments.add("--initial-advertise-peer-urls=" + cluster.member(index).peerUrl());
        arguments.add(cluster.members().stream()
                .map(member -> "m" + member.index() + "=" + member.peerUrl())
                .collect(Collectors.joining(",", "--initial-cluster=", "")));
        return arguments;
    }

    /** Hides the cluster of an archive from a restore at start, as if its members could not be reached. */
    public static void deleteClusterRecords(Path archive) throws IOException {
        try (Stream<Path> files = Files.walk(archive)) {
            for (Path file :
                    files.filter(path -> path.toString().endsWith(".cluster")).toList()) {
                Files.delete(file);
            }
        }
    }

    /** Returns the value for a flag that a refusal names. */
    static String remedy(String flag, StartupException refusal) throws StartupException {
        Matcher value = Pattern.compile("--" + flag + "=(\\S+)").matcher(String.valueOf(refusal.getMessage()));
        if (!value.find()) {
            throw refusal;
        }
        return value.group(1);
    }

    /** Returns the branches of an archive, the one with the newest change last. */
    static List<Branch> branches(Path archive) {
        try (Archive files = Archive.open(ArchiveUrl.parse(url(archive)), null, List.of())) {
            return Files.exists(archive) ? Catalog.list(files).branches() : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits until a revision can be restored, and returns its upload. Ignores older ones, of other histories. */
    static Upload awaitUpload(Path archive, long revision, long sinceMillis) {
        List<Upload> found = new ArrayList<>();
        Await.until(
                "the backup of revision " + revision,
                TIMEOUT,
                () -> found.addAll(branches(archive).stream()
                        .flatMap(branch -> branch.periods().stream())
                        .map(Branch.Chain::end)
                        .filter(end -> end.revision() == revision && end.millis() >= sinceMillis)
                        .toList()));
        return found.getLast();
    }
}
