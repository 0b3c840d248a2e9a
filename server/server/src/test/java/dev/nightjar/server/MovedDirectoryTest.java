/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.replication.testing.ServerThreads;
import dev.nightjar.wire.inprocess.InProcessResponses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Moves, empties and replaces the directories of a running server. */
@Tag("full")
@SuppressWarnings("NullAway.Init")
class MovedDirectoryTest {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final ByteString KEY = ByteString.copyFromUtf8("key");
    private static final String WAL_DIR = "wal-dir";
    private static final int SNAPSHOT_COUNT = 20;

    @TempDir
    private Path directory;

    private ServerConfig config;
    private NightjarServer server;
    private int acknowledged;

    @AfterEach
    void stop() {
        server.abort();
    }

    @ParameterizedTest
    @ValueSource(strings = {"data", "data/member", "data/member/wal", "data/member/store", "data/member/snap", WAL_DIR})
    void busy_server_leaves_a_copy_of_its_directory_untouched(String name) throws Exception {
        Path path = start(name);
        server.close();
        Path copy = copy(path);
        Map<Path, Object> before = describe(copy);
        server = NightjarServer.start(config);
        assertThat(put()).isTrue();

        Path old = Files.move(path, directory.resolve("old"));
        Files.move(copy, path);
        changeFiles();

        awaitStop(path);
        assertThat(describe(path)).isEqualTo(before);
        Files.move(path, copy);
        Files.move(old, path);
        restartAndVerify();
    }

    @Test
    void busy_server_does_not_recreate_its_directory() throws Exception {
        Path path = start("data");
        Files.move(path, directory.resolve("old"));
        changeFiles();

        awaitStop(path);
        assertThat(path).doesNotExist();
        configure("old", false);
        restartAndVerify();
    }

    @ParameterizedTest
    @ValueSource(strings = {"data", "data/member/snap", WAL_DIR})
    void idle_server_stops_when_a_link_is_pointed_elsewhere(String name) throws Exception {
        Path path = start(name);
        server.close();
        Path copy = copy(path);
        Map<Path, Object> before = describe(copy);
        Files.createSymbolicLink(path, Files.move(path, directory.resolve("target")));
        server = NightjarServer.start(config);
        assertThat(put()).isTrue();

        FileSystem.real().rename(Files.createSymbolicLink(directory.resolve("link"), copy), path);

        awaitStop(path);
        assertThat(describe(copy)).isEqualTo(before);
    }

    /** A mount point cannot be moved, so operators move or delete its contents. */
    @Test
    void idle_server_stops_when_a_directory_is_emptied() throws Exception {
        Path path = start("data/member/store");
        for (String name : FileSystem.real().list(path)) {
            Files.move(path.resolve(name), directory.resolve(name));
        }

        awaitStop(path);
        assertThat(path).isEmptyDirectory();
    }

    private Path start(String name) throws Exception {
        configure("data", name.equals(WAL_DIR));
        server = NightjarServer.start(config);
        assertThat(put()).isTrue();
        return directory.resolve(name);
    }

    private void configure(String dataDir, boolean separateLog) throws Exception {
        Map<String, String> flags = new HashMap<>();
        flags.put("data-dir", directory.resolve(dataDir).toString());
        flags.put("snapshot-count", String.valueOf(SNAPSHOT_COUNT));
        for (String flag : List.of("listen-client-urls", "advertise-client-urls", "listen-peer-urls")) {
            flags.put(flag, "http://127.0.0.1:0");
        }
        if (separateLog) {
            flags.put(WAL_DIR, directory.resolve(WAL_DIR).toString());
        }
        config = ServerConfig.of(flags);
    }

    /** Causes a Raft snapshot and a segment merge, unless the server stops first. */
    private void changeFiles() throws Exception {
        while (acknowledged < SNAPSHOT_COUNT) {
            if (!put()) {
                return;
            }
        }
        var _ = call(
                "KV/Compact",
                CompactionRequest.newBuilder().setRevision(acknowledged).build());
        var _ = call("Maintenance/Defragment", DefragmentRequest.getDefaultInstance());
    }

    private void awaitStop(Path path) throws Exception {
        server.stopped().get(TIMEOUT_NANOS, TimeUnit.NANOSECONDS);
        assertThat(server.failure())
                .hasMessageStartingWith(path.toString())
                .hasMessageContaining("was moved, deleted or replaced");
        server.close();
        ServerThreads.awaitExit();
    }

    private void restartAndVerify() throws Exception {
        server = NightjarServer.start(config);
        byte[] range =
                call("KV/Range", RangeRequest.newBuilder().setKey(KEY).build()).take(TIMEOUT_NANOS);
        assertThat(RangeResponse.parseFrom(range).getKvs(0).getVersion()).isGreaterThanOrEqualTo(acknowledged);
    }

    private boolean put() throws Exception {
        boolean succeeded =
                call("KV/Put", PutRequest.newBuilder().setKey(KEY).build()).take(TIMEOUT_NANOS) != null;
        acknowledged += succeeded ? 1 : 0;
        return succeeded;
    }

    private InProcessResponses call(String method, Message request) {
        return server.inProcess().call("etcdserverpb." + method, Map.of(), request.toByteArray());
    }

    private Path copy(Path source) throws IOException {
        Path target = directory.resolve("copy");
        for (Path path : walk(source)) {
            Files.copy(path, target.resolve(source.relativize(path)));
        }
        return target;
    }

    private static Map<Path, Object> describe(Path root) throws IOException {
        Map<Path, Object> entries = new HashMap<>();
        for (Path path : walk(root)) {
            entries.put(root.relativize(path), Files.readAttributes(path, "size,lastModifiedTime,fileKey"));
        }
        return entries;
    }

    private static List<Path> walk(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            return paths.toList();
        }
    }
}
