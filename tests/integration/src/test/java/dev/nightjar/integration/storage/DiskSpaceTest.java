/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compaction reclaims disk space even if no writes follow it. */
@Tag("faults")
class DiskSpaceTest {
    private static final long MEBIBYTE = 1 << 20;
    private static final int VALUES = 3000;

    /** Allows for the latest Raft snapshot and the active store segment, 64 MiB each. */
    private static final long MAX_REMAINING_BYTES = 130 * MEBIBYTE;

    private final Path directory = FreshServer.newDirectory();

    DiskSpaceTest() throws IOException {}

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    /**
     * With a snapshot count of 1, the last snapshot is taken at the compaction entry, before any space is reclaimed.
     */
    @ParameterizedTest
    @ValueSource(ints = {500, 1})
    void compacted_data_is_removed_from_the_store_and_from_snapshots(int snapshotCount) throws Exception {
        List<String> flags = List.of("--snapshot-count=" + snapshotCount);
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, flags)) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                ByteString value = ByteString.copyFrom(new byte[100_000]);
                var _ = api.putConcurrently(VALUES, i -> ApiClient.putRequest("key", value));
                server.output().await("saved snapshot", Duration.ofMinutes(1));
                assertThat(directoryBytes(server, "snap")).isGreaterThan(40 * MEBIBYTE);
                long revision = api.put("key", "small");
                assertThat(directoryBytes(server, "snap") + directoryBytes(server, "store"))
                        .isGreaterThan(2 * MAX_REMAINING_BYTES);
                api.compact(revision);
                Await.until(
                        "disk space to be reclaimed",
                        Duration.ofMinutes(1),
                        () -> directoryBytes(server, "snap")
                                        + directoryBytes(server, "store")
                                        + deletedMappedBytes(server)
                                < MAX_REMAINING_BYTES);
            }
        }
    }

    private static long directoryBytes(ServerUnderTest server, String subdirectory) {
        try (Stream<Path> files = Files.walk(server.dataDirectory().resolve("member", subdirectory))) {
            return files.filter(Files::isRegularFile)
                    .mapToLong(DiskSpaceTest::size)
                    .sum();
        } catch (IOException | UncheckedIOException e) {
            return Long.MAX_VALUE / 4; // a file was deleted during the walk; make the caller poll again
        }
    }

    /** Returns the size of deleted files that are still mapped and so still occupy disk space, or 0 without procfs. */
    private static long deletedMappedBytes(ServerUnderTest server) {
        Path maps = Path.of("/proc", Long.toString(server.pid()), "maps");
        if (!Files.exists(maps)) {
            return 0;
        }
        Map<String, Long> byInode = new HashMap<>();
        try {
            for (String line : Files.readAllLines(maps)) {
                // Columns: start-end, permissions, offset, device, inode, path.
                String[] columns = line.split(" +", 6);
                if (columns.length == 6
                        && columns[5].startsWith(server.dataDirectory() + "/")
                        && line.endsWith("(deleted)")) {
                    String[] range = columns[0].split("-", 2);
                    byInode.merge(columns[4], Long.parseLong(range[1], 16) - Long.parseLong(range[0], 16), Math::max);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return byInode.values().stream().mapToLong(Long::longValue).sum();
    }

    private static long size(Path file) {
        try {
            return Files.size(file);
        } catch (NoSuchFileException e) {
            return 0;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
