/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Simulates a downgrade by raising the format version, with a valid checksum, in each kind of file in turn. The server
 * must refuse to start and report the unsupported format.
 */
@Timeout(300)
@Tag("faults")
class NewerFormatTest {
    private static final String KEY = "a key that is easily found";

    /** Offset of the key in a log entry: the field's tag and length, the command header, the author and the entry header. */
    private static final int KEY_OFFSET = 2 + 5 + 8 + 29;

    /** Size of the log record header that precedes each entry. */
    private static final int RECORD_HEADER_BYTES = 29;

    private final Path directory = FreshServer.newDirectory();

    NewerFormatTest() throws IOException {}

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    private static int crc(ByteBuffer... parts) {
        CRC32C crc = new CRC32C();
        for (ByteBuffer part : parts) {
            crc.update(part.duplicate());
        }
        return (int) crc.getValue();
    }

    private static byte[] bumpStoreVersion(byte[] file) {
        String text = new String(file, StandardCharsets.UTF_8).replace("format 2\n", "format 3\n");
        String checked = text.substring(0, text.indexOf("crc32c "));
        int crc = crc(ByteBuffer.wrap(checked.getBytes(StandardCharsets.UTF_8)));
        return (checked + "crc32c " + HexFormat.of().toHexDigits(crc) + "\n").getBytes(StandardCharsets.UTF_8);
    }

    private static byte[] bumpStoreSegmentVersion(byte[] file) {
        ByteBuffer bytes = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(8, 3);
        bytes.putInt(12, crc(bytes.slice(0, 12), bytes.slice(16, 80)));
        return file;
    }

    private static byte[] bumpLogSegmentVersion(byte[] file) {
        ByteBuffer bytes = ByteBuffer.wrap(file);
        bytes.putInt(8, 2);
        bytes.putInt(28, crc(bytes.slice(0, 28)));
        return file;
    }

    private static byte[] bumpVoteVersion(byte[] file) {
        ByteBuffer.wrap(file).putInt(4, 2);
        return file;
    }

    private static byte[] bumpEntryVersion(byte[] file) {
        ByteBuffer bytes = ByteBuffer.wrap(file);
        int entry = new String(file, StandardCharsets.ISO_8859_1).indexOf(KEY) - KEY_OFFSET;
        int record = entry - RECORD_HEADER_BYTES;
        assertThat(file[entry]).as("entry format version").isEqualTo((byte) 4);
        file[entry] = 5;
        bytes.putInt(record + 4, crc(bytes.slice(record, 4), bytes.slice(record + 8, bytes.getInt(record))));
        return file;
    }

    private static Path firstMatch(Path root, String pattern) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            return files.filter(file -> file.getFileName().toString().matches(pattern))
                    .sorted()
                    .findFirst()
                    .orElseThrow();
        }
    }

    /** Modifies the file, asserts that startup fails with the expected message, and restores the file. */
    private static void assertStartupFails(
            ServerUnderTest server, Path file, UnaryOperator<byte[]> change, String expectedMessage)
            throws IOException {
        byte[] content = Files.readAllBytes(file);
        Files.write(file, change.apply(content.clone()));
        server.launch();
        assertThat(server.awaitExit(ServerUnderTest.START_TIMEOUT)).isEqualTo(1);
        assertThat(String.join("\n", server.output().lines())).contains(expectedMessage);
        Files.write(file, content);
    }

    private static void assertStartupFails(ServerUnderTest server, Path file, UnaryOperator<byte[]> change)
            throws IOException {
        assertStartupFails(server, file, change, file + " has format 2; this version reads format 1 only");
    }

    @Test
    void newer_format_is_rejected_in_every_kind_of_file() throws IOException {
        assumeTrue(ServerKind.selected().contains(ServerKind.NIGHTJAR), "depends on Nightjar's file formats");
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of())) {
            server.start();
            long revision;
            try (ApiClient api = new ApiClient(server.endpoint())) {
                revision = api.put(KEY, "value");
            }
            server.kill();
            Path data = server.dataDirectory();
            assertStartupFails(
                    server,
                    data.resolve("member/format"),
                    file -> new String(file, StandardCharsets.UTF_8)
                            .replace("nightjar 2\n", "nightjar 3\n")
                            .getBytes(StandardCharsets.UTF_8),
                    "format has format 3; this version reads formats up to 2");
            assertStartupFails(
                    server,
                    data.resolve("member/store/format"),
                    NewerFormatTest::bumpStoreVersion,
                    "format has format 3; this version reads formats up to 2");
            assertStartupFails(
                    server,
                    firstMatch(data.resolve("member/store"), ".*[.]seg"),
                    NewerFormatTest::bumpStoreSegmentVersion,
                    ".seg has format 3; this version reads formats up to 2");
            assertStartupFails(
                    server, firstMatch(data.resolve("member/wal"), "log-.*"), NewerFormatTest::bumpLogSegmentVersion);
            assertStartupFails(server, data.resolve("member/snap/vote"), NewerFormatTest::bumpVoteVersion);
            assertStartupFails(
                    server,
                    firstMatch(data.resolve("member/wal"), "log-.*"),
                    NewerFormatTest::bumpEntryVersion,
                    "the log holds an entry of format 5, which this version does not know");

            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.revision()).isEqualTo(revision);
            }
        }
    }
}
