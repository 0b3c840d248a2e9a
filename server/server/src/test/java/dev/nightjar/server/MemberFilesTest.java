/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Verifies that the Raft log, the store and the snapshots are tied to one data directory, wherever they are stored. */
@Timeout(300)
@Tag("full")
final class MemberFilesTest {
    @TempDir
    Path directory;

    private Path data;
    private Path wal;
    private Path copy;

    @BeforeEach
    void resolvePaths() {
        data = directory.resolve("data");
        wal = directory.resolve("disk");
        copy = directory.resolve("copy");
    }

    private static NightjarServer start(Path dataDir, @Nullable Path walDir) throws Exception {
        Map<String, String> flags = new HashMap<>(Map.of(
                "data-dir", dataDir.toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0"));
        if (walDir != null) {
            flags.put("wal-dir", walDir.toString());
        }
        return NightjarServer.start(ServerConfig.of(flags));
    }

    /** Starts a server, puts a key and stops it. Returns the number of puts that its data contains. */
    private static long put(Path dataDir, @Nullable Path walDir) throws Exception {
        try (NightjarServer server = start(dataDir, walDir)) {
            ManagedChannel channel = NettyChannelBuilder.forAddress(
                            server.clientAddresses().getFirst())
                    .usePlaintext()
                    .build();
            try {
                PutRequest put = PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .build();
                return KVGrpc.newBlockingStub(channel).put(put).getHeader().getRevision() - 1;
            } finally {
                channel.shutdownNow();
            }
        }
    }

    private static void assertRejected(Path dataDir, @Nullable Path walDir, String... fragments) {
        assertThatThrownBy(() -> start(dataDir, walDir).close())
                .isInstanceOf(StartupException.class)
                .hasMessageContainingAll(fragments);
    }

    private static List<Path> tree(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            return paths.toList();
        }
    }

    private static void copy(Path from, Path to) throws IOException {
        for (Path path : tree(from)) {
            Files.copy(path, to.resolve(from.relativize(path)), LinkOption.NOFOLLOW_LINKS);
        }
    }

    private static void delete(Path root) throws IOException {
        for (Path path : tree(root).stream().sorted(Comparator.reverseOrder()).toList()) {
            Files.delete(path);
        }
    }

    private static Map<Path, Integer> fingerprint(Path root) throws IOException {
        Map<Path, Integer> hashes = new HashMap<>();
        for (Path path : tree(root)) {
            hashes.put(path, Files.isRegularFile(path) ? Arrays.hashCode(Files.readAllBytes(path)) : 0);
        }
        return hashes;
    }

    @Test
    void copy_started_without_wal_dir_does_not_modify_the_original_log() throws Exception {
        assertThat(put(data, wal)).isEqualTo(1);
        copy(data, copy);
        Map<Path, Integer> before = fingerprint(wal);

        assertRejected(copy, null, "is missing", wal.toString(), "--wal-dir");

        assertThat(fingerprint(wal)).isEqualTo(before);
        assertThat(put(data, wal)).isEqualTo(2);
    }

    @Test
    void log_can_be_moved_between_disks_and_the_data_directory() throws Exception {
        assertThat(put(data, wal)).isEqualTo(1);
        Path other = Files.move(wal, directory.resolve("other"));
        assertThat(put(data, other)).isEqualTo(2);
        Files.move(other, data.resolve("member/wal"));
        assertThat(put(data, null)).isEqualTo(3);
        assertThat(put(data, data.resolve("member/wal"))).isEqualTo(4);
        Files.move(data.resolve("member/wal"), wal);
        assertThat(put(data, wal)).isEqualTo(5);
    }

    @Test
    void new_log_can_be_a_mount_point_inside_the_data_directory() throws Exception {
        Files.createDirectories(data.resolve("member/wal/lost+found"));

        assertThat(put(data, data.resolve("member/wal"))).isEqualTo(1);
    }

    /** Adds what operators, editors and file servers leave in a directory. */
    private static List<Path> litter(Path target) throws IOException {
        List<Path> files = new ArrayList<>();
        for (String name : List.of(
                ".gitkeep",
                ".DS_Store",
                ".nfs000000000012345600000001",
                ".snapshot/hourly.0/format",
                "lost+found/#12",
                "member_id",
                "member/snap/.keep",
                "notes.tmp",
                "format~",
                "log-backup.tar",
                "log-0000000000000000-0000000000000001.bak",
                "00000001-0000000000000002-00000001.seg.orig",
                "data-00000001.bak/index")) {
            Path file = target.resolve(name);
            Files.createDirectories(file.resolveSibling(""));
            files.add(Files.writeString(file, "foreign"));
        }
        Path link = target.resolve("dangling");
        Files.deleteIfExists(link);
        files.add(Files.createSymbolicLink(link, Path.of("nowhere")));
        return files;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void foreign_files_are_kept_and_do_not_prevent_a_start(boolean logElsewhere) throws Exception {
        Path walDir = logElsewhere ? wal : null;
        List<Path> foreign = new ArrayList<>();
        for (Path target : List.of(
                data,
                data.resolve("member"),
                logElsewhere ? wal : data.resolve("member/wal"),
                data.resolve("member/store"),
                data.resolve("member/snap"))) {
            foreign.addAll(litter(target));
        }
        assertThat(put(data, walDir)).isEqualTo(1);
        foreign.addAll(litter(data.resolve("member/store/data-00000001")));
        Files.createDirectory(data.resolve("member/snap/snapshot_7.bak"));
        Files.writeString(data.resolve("member/snap/snapshot_20260131"), "foreign");

        assertThat(put(data, walDir)).isEqualTo(2);

        assertThat(foreign).allMatch(file -> Files.exists(file, LinkOption.NOFOLLOW_LINKS));
        assertThat(data.resolve("member/snap/ignored-snapshot_7.bak")).isDirectory();
        assertThat(data.resolve("member/snap/ignored-snapshot_20260131")).hasContent("foreign");
    }

    @Test
    void data_directory_and_its_subdirectories_can_be_links() throws Exception {
        Files.createSymbolicLink(data, Files.createDirectory(directory.resolve("volume")));
        Files.createSymbolicLink(data.resolve("member"), Files.createDirectory(directory.resolve("linked")));
        for (String name : List.of("wal", "store", "snap")) {
            Files.createSymbolicLink(data.resolve("member", name), Files.createDirectory(directory.resolve(name)));
        }

        assertThat(put(data, null)).isEqualTo(1);
        assertThat(put(data, null)).isEqualTo(2);
    }

    @Test
    void data_directory_can_be_inside_the_log_directory() throws Exception {
        assertThat(put(wal.resolve("data"), wal)).isEqualTo(1);
        assertThat(put(wal.resolve("data"), wal)).isEqualTo(2);
    }

    @Test
    void data_directory_of_another_member_cannot_hold_the_log() throws Exception {
        assertThat(put(data, null)).isEqualTo(1);

        assertRejected(copy, data, "must not be the data directory of another member");
    }

    @Test
    void member_without_its_format_file_does_not_start_empty() throws Exception {
        assertThat(put(data, null)).isEqualTo(1);
        Files.delete(data.resolve("member/format"));

        assertRejected(data, null, "its format file is lost");
    }

    @Test
    void log_can_be_copied_with_its_data_directory_but_not_shared() throws Exception {
        assertThat(put(data, wal)).isEqualTo(1);
        copy(data, copy);
        copy(wal, directory.resolve("log-copy"));

        try (NightjarServer _ = start(data, wal)) {
            assertRejected(copy, wal, wal.toString(), "is used by another server in this process");
            assertThat(put(copy, directory.resolve("log-copy"))).isEqualTo(2);
        }

        assertThat(put(data, wal)).isEqualTo(2);
    }

    @Test
    void link_to_the_log_is_followed_only_by_the_original_directory() throws Exception {
        assertThat(put(data, wal)).isEqualTo(1);
        Files.createSymbolicLink(data.resolve("member/wal"), wal);
        assertThat(put(data, wal)).isEqualTo(2);
        copy(data, copy);

        assertRejected(copy, null, "is a link to the log of", data.toString());

        assertThat(put(data, wal)).isEqualTo(3);
        assertThat(put(Files.move(data, directory.resolve("moved")), null)).isEqualTo(4);
    }

    @ParameterizedTest
    @ValueSource(strings = {"wal", "store", "snap"})
    void files_of_another_server_with_the_same_ids_are_rejected(String part) throws Exception {
        assertThat(put(data, null)).isEqualTo(1);
        assertThat(put(copy, null)).isEqualTo(1);
        delete(data.resolve("member", part));
        copy(copy.resolve("member", part), data.resolve("member", part));

        assertRejected(data, null, data.resolve("member", part) + " belongs to", "member remove");
    }

    @ParameterizedTest
    @ValueSource(strings = {"wal", "wal store", "snap", "snap/vote", "wal snap", "owner"})
    void missing_log_or_vote_fails_startup(String parts) throws Exception {
        assertThat(put(data, null)).isEqualTo(1);
        for (String part : parts.split(" ", -1)) {
            delete(data.resolve("member", part));
        }

        assertRejected(data, null, "is missing", "member remove", "member add");
    }

    @Test
    void missing_store_is_rebuilt_from_the_log() throws Exception {
        assertThat(put(data, null)).isEqualTo(1);
        delete(data.resolve("member/store"));

        assertThat(put(data, null)).isEqualTo(2);
    }

    @Test
    void orphaned_log_is_not_adopted_by_a_new_data_directory() throws Exception {
        assertThat(put(data, wal)).isEqualTo(1);
        delete(data);

        assertRejected(data, wal, "it is not empty");
        assertRejected(data, wal, "it is not empty");
    }

    @Test
    void store_that_diverges_from_the_log_is_rejected() throws Exception {
        assertThat(put(data, null)).isEqualTo(1);
        copy(data, copy);
        assertThat(put(copy, null)).isEqualTo(2);
        start(data, null).close();
        assertThat(put(data, null)).isEqualTo(2);
        assertThat(put(data, null)).isEqualTo(3);
        delete(data.resolve("member/store"));
        copy(copy.resolve("member/store"), data.resolve("member/store"));

        assertRejected(data, null, "was applied in term", "member remove");
    }

    @Test
    void deleting_the_member_directory_leaves_no_state() throws Exception {
        assertThat(put(data, null)).isEqualTo(1);
        delete(data.resolve("member"));

        assertThat(data).isEmptyDirectory();
        assertThat(put(data, null)).isEqualTo(1);
    }

    @Test
    void member_directory_as_the_data_directory_is_rejected_unchanged() throws Exception {
        assertThat(put(copy, null)).isEqualTo(1);
        Files.move(copy.resolve("member"), data);
        Map<Path, Integer> before = fingerprint(data);

        assertRejected(data, null, "is not a data directory", "set --data-dir to its parent");

        assertThat(fingerprint(data)).isEqualTo(before);
    }
}
