/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.upgrade.DataSet.Kind;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Runs the program of a release, and saves each {@link DataSet} that it writes. Not thread-safe. */
final class ReleaseRecorder implements AutoCloseable {
    private static final int LARGE_VALUE_BYTES = 128 << 10;

    /** The quota makes segments so small that one large value causes an index snapshot. */
    private static final Map<String, String> FREQUENT_SNAPSHOTS =
            Map.of("quota-backend-bytes", "2097152", "snapshot-count", "10");

    /** No program can listen here. A standby stores the address of its source, and dials it after the upgrade. */
    private static final String NOWHERE = "127.0.0.1:0";

    private final String program;
    private final String release;

    /** The data contains this path, so it must not be below the checkout. */
    private final Path scratch = Files.createTempDirectory(Path.of("/tmp"), "nightjar");

    private final List<Server> servers = new ArrayList<>();

    /** @param program the start script of the release */
    ReleaseRecorder(Path program) throws IOException {
        this.program = program.toString();
        release = run("--version").replaceFirst("(?s).*Nightjar Version: ", "").strip();
    }

    void recordAll() throws IOException {
        assertThat(set(Kind.STOPPED).directory())
                .as("release %s is recorded only once", release)
                .doesNotExist();
        recordStopped();
        recordRestores(recordKilled());
        recordStoppedCluster();
        recordForced(recordKilledCluster());
        recordNeverLed();
        if (set(Kind.STANDBY).isSupported()) {
            recordStandby(Kind.STANDBY);
            recordStandby(Kind.PROMOTED);
        }
    }

    private void recordStopped() throws IOException {
        Path directory = newDirectory();
        Map<String, String> flags = MemberFlags.backup(Kind.STOPPED, directory);
        flags.putAll(FREQUENT_SNAPSHOTS);
        Server server = launch(Kind.STOPPED, directory, 0, flags);
        server.awaitReady();
        RecordedCalls.awaitBackup(server.endpoint(), 1);
        RecordedCalls.populate(server.api);
        // An index snapshot stores long keys and long histories apart from its pages.
        server.api.put("k".repeat(1001), "");
        for (int i = 0; i < 20; i++) {
            server.api.put("often", "");
        }
        ApiClient root = finishAfterSnapshots(List.of(server));
        RecordedCalls.awaitBackup(server.endpoint(), root.revision());
        List<String> contents = Contents.read(root);
        try (OutputStream file = Files.newOutputStream(directory.resolve(DataSet.SNAPSHOT))) {
            Iterator<SnapshotResponse> chunks = root.maintenance().snapshot(SnapshotRequest.getDefaultInstance());
            while (chunks.hasNext()) {
                chunks.next().getBlob().writeTo(file);
            }
        }
        Files.writeString(
                directory.resolve(DataSet.RESUME_TOKEN),
                RecordedCalls.subscribe(root, "", SubscribeResponse::hasSynced).getResumeToken());
        if (set(Kind.EXPORT).isSupported()) {
            Files.writeString(
                    directory.resolve(DataSet.EXPORT),
                    run("ctl", "export", RecordedCalls.PREFIX, "--user=root:root", "--endpoints=" + server.endpoint()));
            save(Kind.EXPORT, Contents.values(contents, RecordedCalls.PREFIX), directory, DataSet.EXPORT);
        }
        var _ = server.terminate();
        save(Kind.STOPPED, contents, directory, "m0", MemberFlags.ARCHIVE, DataSet.SNAPSHOT, DataSet.RESUME_TOKEN);
    }

    /** Leaves out the large value, because an encrypted archive cannot be compressed. Returns the directory. */
    private Path recordKilled() throws IOException {
        Path directory = newDirectory();
        Files.writeString(directory.resolve(MemberFlags.KEY_FILE), "0123456789".repeat(5) + "\n");
        Server server = launch(Kind.KILLED, directory, 0, MemberFlags.backup(Kind.KILLED, directory));
        server.awaitReady();
        RecordedCalls.awaitBackup(server.endpoint(), 1);
        RecordedCalls.populate(server.api);
        ApiClient root = RecordedCalls.finish(server.api);
        RecordedCalls.awaitBackup(server.endpoint(), root.revision());
        List<String> contents = Contents.read(root);
        server.kill();
        save(Kind.KILLED, contents, directory, "m0", MemberFlags.WAL, MemberFlags.ARCHIVE, MemberFlags.KEY_FILE);
        return directory;
    }

    private void recordRestores(Path source) throws IOException {
        Server exact = launch(Kind.RESTORED_EXACTLY, restore(Kind.RESTORED_EXACTLY, source, "--bump-revision=0"), 0);
        set(Kind.RESTORED_EXACTLY).saveContents(Contents.read(exact.awaitRoot()));
        exact.kill();

        Path directory = restore(Kind.RESTORED, source);
        Server server = launch(Kind.RESTORED_KILLED, directory, 0, MemberFlags.backup(Kind.RESTORED_KILLED, directory));
        ApiClient root = server.awaitRoot();
        set(Kind.RESTORED).saveContents(Contents.withoutHistory(Contents.read(root)));
        RecordedCalls.awaitBackup(server.endpoint(), root.revision());
        RecordedCalls.awaitBackup(server.endpoint(), root.put(RecordedCalls.PREFIX + "restored", "yes"));
        List<String> contents = Contents.read(root);
        server.kill();
        save(Kind.RESTORED_KILLED, contents, directory, "m0", MemberFlags.ARCHIVE);
    }

    /** Restores the encrypted archive of {@code source}, saves the files, and returns their directory. */
    private Path restore(Kind kind, Path source, String... options) throws IOException {
        Path directory = newDirectory();
        Map<String, String> flags = MemberFlags.of(kind, directory, 0);
        flags.keySet().retainAll(List.of("name", "data-dir", "initial-cluster", "initial-advertise-peer-urls"));
        flags.put("backup-key-file", source.resolve(MemberFlags.KEY_FILE).toString());
        List<String> arguments = new ArrayList<>(List.of("backup", "restore", MemberFlags.archiveUrl(source)));
        arguments.addAll(toArguments(flags));
        arguments.addAll(List.of(options));
        var _ = run(arguments.toArray(String[]::new));
        set(kind).saveFiles(directory, List.of("m0"));
        return directory;
    }

    private void recordStoppedCluster() throws IOException {
        Path directory = newDirectory();
        List<Server> members = startCluster(Kind.CLUSTER_STOPPED, directory, Map.of());
        RecordedCalls.populate(members.getFirst().api);
        List<String> contents = Contents.read(RecordedCalls.finish(members.getFirst().api));
        members.forEach(Server::terminate);
        save(Kind.CLUSTER_STOPPED, contents, directory, "m0", "m1", "m2");
    }

    /** Returns the directory. */
    private Path recordKilledCluster() throws IOException {
        Path directory = newDirectory();
        List<Server> members = startCluster(Kind.CLUSTER_KILLED, directory, FREQUENT_SNAPSHOTS);
        RecordedCalls.populate(members.getFirst().api);
        List<String> contents = Contents.read(finishAfterSnapshots(members));
        members.forEach(Server::kill);
        save(Kind.CLUSTER_KILLED, contents, directory, "m0", "m1", "m2");
        return directory;
    }

    private void recordForced(Path directory) throws IOException {
        Server server = launch(Kind.FORCED, directory, 0, Map.of("force-new-cluster", "true"));
        ApiClient root = server.awaitRoot();
        root.put(RecordedCalls.PREFIX + "forced", "yes");
        List<String> contents = Contents.read(root);
        server.kill();
        save(Kind.FORCED, contents, directory, "m0");
    }

    private void recordNeverLed() throws IOException {
        Path directory = newDirectory();
        Server server = launch(Kind.NEVER_LED, directory, 0);
        server.output().await("prober detected unhealthy status", RecordedCalls.TIMEOUT);
        server.kill();
        set(Kind.NEVER_LED).saveFiles(directory, List.of("m0"));
    }

    private void recordStandby(Kind kind) throws IOException {
        Path directory = newDirectory();
        Files.writeString(directory.resolve(MemberFlags.PASSWORD_FILE), Accounts.ROOT);
        Server source = launch(kind, directory, 0, Map.of("advertise-client-urls", DataSet.SOURCE_MEMBER_URL));
        source.awaitReady();
        RecordedCalls.populate(source.api);
        ApiClient sourceRoot = RecordedCalls.finish(source.api);
        Server standby = launch(kind, directory, 1, MemberFlags.standby(directory, source.endpoint()));
        standby.awaitReady();
        Await.untilSuccess(
                "the copy of the users", RecordedCalls.TIMEOUT, () -> Accounts.token(standby.api, Accounts.ROOT));
        ApiClient root = standby.awaitRoot();
        RecordedCalls.awaitStandby(root, "FOLLOWING", status -> status.getState() == StandbyStatus.State.FOLLOWING);
        sourceRoot.put(RecordedCalls.PREFIX + "followed", "yes");
        if (kind == Kind.PROMOTED) {
            var _ = RecordedCalls.admin(root).promoteStandby(PromoteStandbyRequest.getDefaultInstance());
        }
        List<String> contents = Contents.read(root);
        var _ = standby.terminate();
        var _ = source.terminate();

        Server alone = launch(kind, directory, 1, MemberFlags.standby(directory, NOWHERE));
        RecordedCalls.awaitStandby(
                alone.awaitRoot(),
                "the new address",
                status -> status.getSource().endsWith(NOWHERE));
        var _ = alone.terminate();
        if (kind == Kind.PROMOTED) {
            save(kind, contents, directory, "m1", MemberFlags.PASSWORD_FILE);
        } else {
            save(kind, contents, directory, "m0", "m1", MemberFlags.PASSWORD_FILE);
        }
    }

    /** Leaves the history so far in an index snapshot and a Raft snapshot, and the remaining commands in the log. */
    private static ApiClient finishAfterSnapshots(List<Server> members) {
        members.getFirst().api.put("large", "x".repeat(LARGE_VALUE_BYTES));
        Await.until(
                "index snapshots", RecordedCalls.TIMEOUT, () -> members.stream().allMatch(Server::hasIndexSnapshot));
        Replicas.awaitLogTruncation(members.stream().map(Server::endpoint).toList());
        return RecordedCalls.finish(members.getFirst().api);
    }

    private DataSet set(Kind kind) {
        return new DataSet(release, kind);
    }

    private void save(Kind kind, List<String> contents, Path directory, String... names) throws IOException {
        set(kind).saveContents(contents);
        set(kind).saveFiles(directory, List.of(names));
    }

    /** Returns a working directory for servers, which has the directory of their sockets. */
    private Path newDirectory() throws IOException {
        Path directory = Files.createTempDirectory(scratch, "");
        Files.createDirectory(directory.resolve("target"));
        return directory;
    }

    private String run(String... arguments) {
        return Commands.run(
                scratch,
                RecordedCalls.TIMEOUT,
                Stream.concat(Stream.of(program), Stream.of(arguments)).toList());
    }

    private List<Server> startCluster(Kind kind, Path directory, Map<String, String> moreFlags) {
        List<Server> members = IntStream.range(0, kind.members)
                .mapToObj(member -> launch(kind, directory, member, moreFlags))
                .toList();
        members.forEach(Server::awaitReady);
        return members;
    }

    private Server launch(Kind kind, Path directory, int member) {
        return launch(kind, directory, member, Map.of());
    }

    private Server launch(Kind kind, Path directory, int member, Map<String, String> moreFlags) {
        Map<String, String> flags = MemberFlags.of(kind, directory, member);
        flags.putAll(moreFlags);
        Server server = new Server(directory, member, toArguments(flags));
        servers.add(server);
        server.launch();
        return server;
    }

    private static List<String> toArguments(Map<String, String> flags) {
        return flags.entrySet().stream()
                .map(flag -> "--" + flag.getKey() + "=" + flag.getValue())
                .toList();
    }

    @Override
    public void close() throws IOException {
        for (Server server : servers) {
            server.api.close();
            server.close();
        }
        MoreFiles.deleteRecursively(scratch, RecursiveDeleteOption.ALLOW_INSECURE);
    }

    /** A process of the release. */
    private final class Server extends ServerUnderTest {
        final ApiClient api = new ApiClient(endpoint());
        private final Path store;

        Server(Path directory, int member, List<String> flags) {
            super(directory, flags);
            store = directory.resolve(MemberFlags.name(member), "member", "store");
        }

        void awaitReady() {
            output().await(READY, START_TIMEOUT);
        }

        ApiClient awaitRoot() {
            awaitReady();
            return Accounts.logIn(api, Accounts.ROOT);
        }

        boolean hasIndexSnapshot() {
            try (Stream<Path> children = Files.list(store)) {
                return children.anyMatch(child -> Files.exists(child.resolve("index")));
            } catch (IOException e) {
                throw new AssertionError("cannot list " + store, e);
            }
        }

        @Override
        protected List<String> program() {
            return List.of(program);
        }

        @Override
        public void trimMemory() {
            // Memory is not measured.
        }

        @Override
        public OptionalLong liveHeapBytes() {
            return OptionalLong.empty();
        }
    }
}
