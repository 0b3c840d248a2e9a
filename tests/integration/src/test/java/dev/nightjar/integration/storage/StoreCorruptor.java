/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Throwables;
import com.google.common.primitives.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * Corrupts values in a member's store segments. The offsets mirror {@code SegmentHeader} and {@code FrameFormat} in
 * {@code mvcc.storage}.
 */
public final class StoreCorruptor {
    private static final int SEGMENT_HEADER_BYTES = 96;
    private static final int STORE_ID_OFFSET = 16;
    private static final int FILE_ID_OFFSET = 24;

    private static final int FRAME_HEADER_BYTES = 64;
    private static final int HEADER_CRC_OFFSET = 4;
    private static final int LENGTH_OFFSET = 8;
    private static final int PAYLOAD_CRC_OFFSET = 16;

    private StoreCorruptor() {}

    /**
     * Replaces every occurrence of a value with another of the same length, and recomputes the checksums so that the
     * change is undetectable locally. The member must be stopped. Fails if the value is not found.
     */
    static void replace(Path dataDirectory, String value, String replacement) throws IOException {
        if (value.length() != replacement.length()) {
            throw new IllegalArgumentException("lengths differ");
        }
        int found = 0;
        for (Path segment : segments(dataDirectory)) {
            found += replace(
                    segment,
                    value.getBytes(StandardCharsets.US_ASCII),
                    replacement.getBytes(StandardCharsets.US_ASCII));
        }
        if (found == 0) {
            throw new IllegalArgumentException(value + " is not in the files of " + dataDirectory);
        }
    }

    /** Returns whether any segment contains these bytes. */
    public static boolean contains(Path dataDirectory, byte[] value) {
        return !find(dataDirectory, value).isEmpty();
    }

    /** Flips one bit of a value in place without updating the checksums. The member may be running. */
    public static void flipBit(Path dataDirectory, byte[] value, RandomGenerator random) {
        int index = random.nextInt(value.length);
        byte flipped = (byte) (value[index] ^ (1 << random.nextInt(Byte.SIZE)));
        Map<Path, Integer> offsets = find(dataDirectory, value);
        assertThat(offsets).as("segments that hold the value").isNotEmpty();
        offsets.forEach((segment, offset) -> {
            try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
                file.write(ByteBuffer.wrap(new byte[] {flipped}), offset + index);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** Returns the offset of a value in each segment that contains it. */
    private static Map<Path, Integer> find(Path dataDirectory, byte[] value) {
        while (true) {
            try {
                Map<Path, Integer> offsets = new HashMap<>();
                for (Path segment : segments(dataDirectory)) {
                    int offset = Bytes.indexOf(Files.readAllBytes(segment), value);
                    if (offset >= 0) {
                        offsets.put(segment, offset);
                    }
                }
                return offsets;
            } catch (IOException | UncheckedIOException e) {
                // A running member may delete a file between the listing and the read.
                if (!(Throwables.getRootCause(e) instanceof NoSuchFileException) || !Files.exists(dataDirectory)) {
                    throw new AssertionError("cannot read the segments of " + dataDirectory, e);
                }
            }
        }
    }

    public static List<Path> segments(Path dataDirectory) throws IOException {
        try (Stream<Path> files = Files.walk(dataDirectory.resolve("member/store"))) {
            return files.filter(file ->
                            file.toString().endsWith(".seg") || file.toString().endsWith(".pack"))
                    .toList();
        }
    }

    private static int replace(Path segment, byte[] value, byte[] replacement) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment)).order(ByteOrder.LITTLE_ENDIAN);
        int found = 0;
        int frame = SEGMENT_HEADER_BYTES;
        while (frame + FRAME_HEADER_BYTES <= bytes.limit() && bytes.getInt(frame) != 0) {
            int end = frame + FRAME_HEADER_BYTES + bytes.getInt(frame + LENGTH_OFFSET);
            int before = found;
            for (int offset = frame + FRAME_HEADER_BYTES; offset + value.length <= end; offset++) {
                if (bytes.slice(offset, value.length).equals(ByteBuffer.wrap(value))) {
                    bytes.put(offset, replacement);
                    found++;
                }
            }
            if (found > before) {
                updateChecksums(bytes, frame, end);
            }
            frame = end;
        }
        try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            file.write(bytes, 0);
        }
        return found;
    }

    /**
     * Recomputes a frame's payload checksum and its header checksum, which also covers the store ID and the frame's
     * address.
     */
    private static void updateChecksums(ByteBuffer segment, int frame, int end) {
        segment.putInt(
                frame + PAYLOAD_CRC_OFFSET,
                crc(segment.slice(frame + FRAME_HEADER_BYTES, end - frame - FRAME_HEADER_BYTES)));
        ByteBuffer header = ByteBuffer.allocate(2 * Long.BYTES + FRAME_HEADER_BYTES - LENGTH_OFFSET)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(segment.getLong(STORE_ID_OFFSET))
                .putLong((long) segment.getInt(FILE_ID_OFFSET) << Integer.SIZE | frame)
                .put(segment.slice(frame + LENGTH_OFFSET, FRAME_HEADER_BYTES - LENGTH_OFFSET))
                .flip();
        segment.putInt(frame + HEADER_CRC_OFFSET, crc(header));
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
