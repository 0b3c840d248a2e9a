/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Corrupts Nightjar's files while the server is down. Except for a torn log tail, the server must exit and report the
 * affected file.
 */
@Tag("faults")
class CorruptFileTest {
    private static final int KEYS = 2_000;
    private static final int VALUE_BYTES = 1_000;

    private final Path directory = FreshServer.newDirectory();

    CorruptFileTest() throws IOException {}

    @BeforeEach
    void assumeNightjar() {
        assumeTrue(ServerKind.selected().contains(ServerKind.NIGHTJAR), "depends on Nightjar's file formats");
    }

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    @Test
    void corrupt_record_in_the_middle_of_the_log_prevents_startup() throws IOException {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of())) {
            startAndPopulate(server);
            server.kill();
            Path log = largestFile(server.dataDirectory().resolve("member/wal"));
            flipBit(log, dataEnd(log) / 2);
            server.launch();
            assertExitsReporting(server, log);
        }
    }

    @Test
    void missing_vote_file_prevents_startup() throws IOException {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of())) {
            startAndPopulate(server);
            server.kill();
            Path vote = server.dataDirectory().resolve("member/snap/vote");
            Files.delete(vote);
            server.launch();
            assertThat(server.awaitExit(ServerUnderTest.START_TIMEOUT)).isEqualTo(1);
            assertThat(String.join("\n", server.output().lines())).contains(vote + " is missing");
        }
    }

    @Test
    void torn_log_tail_is_truncated() throws IOException {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of())) {
            startAndPopulate(server);
            server.kill();
            Path log = activeLogSegment(server.dataDirectory().resolve("member/wal"));
            try (FileChannel channel = FileChannel.open(log, StandardOpenOption.WRITE)) {
                channel.write(ByteBuffer.wrap(new byte[] {1, 2, 3, 4, 5, 6, 7}), dataEnd(log));
            }
            server.start();
            assertAllValuesIntact(server);
        }
    }

    @Test
    void corrupt_store_record_stops_the_server_without_a_client_read() throws IOException {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of())) {
            startAndPopulate(server);
            var _ = server.terminate();
            Path segment = largestFile(server.dataDirectory().resolve("member/store"));
            flipBit(segment, dataEnd(segment) / 2);
            server.launch();
            assertExitsReporting(server, segment); // detected at startup or by the scrubber
            server.launch();
            assertExitsReporting(server, segment);
        }
    }

    private static void startAndPopulate(ServerUnderTest server) {
        server.start();
        try (ApiClient api = new ApiClient(server.endpoint())) {
            var _ = api.putConcurrently(
                    KEYS - 1,
                    i -> PutRequest.newBuilder()
                            .setKey(key(i))
                            .setValue(value(i))
                            .build());
            // Written last because its final byte is non-zero, so dataEnd() cannot mistake it for preallocated space.
            assertThat(api.put(key(KEYS - 1), value(KEYS - 1))).isEqualTo(KEYS + 1);
        }
    }

    private static ByteString key(int i) {
        return ByteString.copyFromUtf8("key %06d".formatted(i));
    }

    /** Returns a unique, incompressible value. */
    private static ByteString value(int i) {
        byte[] bytes = new byte[VALUE_BYTES];
        new SplittableRandom(i).nextBytes(bytes);
        return ByteString.copyFrom(bytes);
    }

    private static void assertAllValuesIntact(ServerUnderTest server) {
        try (ApiClient api = new ApiClient(server.endpoint())) {
            for (int i = 0; i < KEYS; i++) {
                RangeResponse response =
                        api.kv().range(RangeRequest.newBuilder().setKey(key(i)).build());
                assertThat(response.getKvsCount()).isEqualTo(1);
                assertThat(response.getKvs(0).getValue()).isEqualTo(value(i));
            }
        }
    }

    private static void assertExitsReporting(ServerUnderTest server, Path file) {
        assertThat(server.awaitExit(ServerUnderTest.START_TIMEOUT)).isEqualTo(1);
        assertThat(server.output().lines())
                .anyMatch(line -> line.contains(file.getFileName().toString())
                        && line.contains("offset")
                        && (line.contains("remove this member") || line.contains("member remove")));
    }

    private static Path largestFile(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            return files.filter(Files::isRegularFile)
                    .max(Comparator.comparingLong(CorruptFileTest::dataEnd))
                    .orElseThrow();
        }
    }

    /** Returns the active Raft log segment. Segment names sort in log order. */
    private static Path activeLogSegment(Path wal) throws IOException {
        try (Stream<Path> files = Files.list(wal)) {
            return files.filter(path -> path.getFileName().toString().startsWith("log-"))
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
        }
    }

    /** Returns the offset after the last non-zero byte of a possibly preallocated file. */
    private static long dataEnd(Path file) {
        try {
            byte[] bytes = Files.readAllBytes(file);
            int end = bytes.length;
            while (end > 0 && bytes[end - 1] == 0) {
                end--;
            }
            return end;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void flipBit(Path file, long offset) throws IOException {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            ByteBuffer buffer = ByteBuffer.allocate(1);
            channel.read(buffer, offset);
            buffer.put(0, (byte) (buffer.get(0) ^ 0x40));
            buffer.flip();
            channel.write(buffer, offset);
        }
    }
}
