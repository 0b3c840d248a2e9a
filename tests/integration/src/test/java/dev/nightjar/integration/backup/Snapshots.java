/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.Version;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.StoreRestore;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.testkit.LocalMember;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Helpers to save and restore snapshots. */
public final class Snapshots {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    private Snapshots() {}

    /** Streams a snapshot from the server into a file. */
    public static Path save(ApiClient api, Path file) {
        try (OutputStream out = Files.newOutputStream(file)) {
            Iterator<SnapshotResponse> messages = api.maintenance().snapshot(SnapshotRequest.getDefaultInstance());
            while (messages.hasNext()) {
                messages.next().getBlob().writeTo(out);
            }
            return file;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Replaces a member's data as {@code snapshot restore} does, for a new cluster of the given voters. */
    public static void restore(Path backup, LocalMember target, List<LocalMember> voters) throws Exception {
        restore(backup, target, voters, 0);
    }

    /** Like {@link #restore(Path, LocalMember, List)}, with {@code --bump-revision}. */
    public static void restore(Path backup, LocalMember target, List<LocalMember> voters, long revisionBump)
            throws Exception {
        String name = "m" + target.index();
        String initial = voters.stream()
                .map(voter -> "m" + voter.index() + "=" + voter.peerUrl())
                .collect(Collectors.joining(","));
        ServerConfig config = ServerConfig.of(
                Map.of("name", name, "initial-cluster", initial, "initial-advertise-peer-urls", target.peerUrl()));
        Bootstrap bootstrap = Bootstrap.forNewCluster(config.cluster().initial(), name);
        Database database = Database.open(MemorySegment.ofArray(Files.readAllBytes(backup)), _ -> {});
        target.wipe();
        var _ = new MemberInitializer(target.dataDirectory(), null, bootstrap.identity(), bootstrap.members())
                .restore(
                        StoreRestore.from(database, Version.ETCD),
                        StartingPoint.ofRestore(revisionBump, System.currentTimeMillis()));
    }

    /** Runs an etcd tool, which must succeed, and returns its output. */
    static String run(Path program, String... arguments) {
        List<String> command = new ArrayList<>(List.of(program.toString()));
        command.addAll(Arrays.asList(arguments));
        return Commands.run(Path.of("."), TIMEOUT, command);
    }

    /** Runs {@code runNightjar snapshot}, which must succeed, and returns its output. */
    public static String runNightjar(String... arguments) {
        List<String> command = new ArrayList<>(List.of("snapshot"));
        command.addAll(Arrays.asList(arguments));
        Commands.Result result = NightjarProcess.run(TIMEOUT, command.toArray(String[]::new));
        assertThat(result.exitCode()).as(result.errors()).isZero();
        return result.output();
    }
}
