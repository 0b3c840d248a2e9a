/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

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
 * Damage that no checksum tells: a value in the files of a stopped member becomes another one of equal length, and the
 * checksums of its frame suit it. The layout is that of the classes {@code SegmentHeader} and {@code FrameFormat} of
 * {@code core.storage}.
 */
final class StoreDamage {
    private static final int SEGMENT_HEADER = 96;
    private static final int STORE_ID = 16;
    private static final int FILE_ID = 24;

    private static final int FRAME_HEADER = 64;
    private static final int HEADER_CRC = 4;
    private static final int LENGTH = 8;
    private static final int PAYLOAD_CRC = 16;

    private StoreDamage() {}

    /** Changes the value wherever it is, and fails if it is nowhere. */
    static void replace(Path dataDirectory, String value, String other) throws IOException {
        if (value.length() != other.length()) {
            throw new IllegalArgumentException("lengths differ");
        }
        int found = 0;
        for (Path segment : segments(dataDirectory)) {
            found += replace(
                    segment, value.getBytes(StandardCharsets.US_ASCII), other.getBytes(StandardCharsets.US_ASCII));
        }
        if (found == 0) {
            throw new IllegalArgumentException(value + " is not in the files of " + dataDirectory);
        }
    }

    /** Whether a segment holds these bytes. */
    static boolean contains(Path dataDirectory, byte[] value) {
        return !find(dataDirectory, value).isEmpty();
    }

    /** Flips one bit of a value in place and leaves the checksums as they are. The member may be running. */
    static void flipBit(Path dataDirectory, byte[] value, RandomGenerator random) {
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

    /** The offset of a value in each segment that holds it. */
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

    static List<Path> segments(Path dataDirectory) throws IOException {
        try (Stream<Path> files = Files.walk(dataDirectory.resolve("store"))) {
            return files.filter(file ->
                            file.toString().endsWith(".seg") || file.toString().endsWith(".pack"))
                    .toList();
        }
    }

    private static int replace(Path segment, byte[] value, byte[] other) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment)).order(ByteOrder.LITTLE_ENDIAN);
        int found = 0;
        int frame = SEGMENT_HEADER;
        while (frame + FRAME_HEADER <= bytes.limit() && bytes.getInt(frame) != 0) {
            int end = frame + FRAME_HEADER + bytes.getInt(frame + LENGTH);
            int before = found;
            for (int at = frame + FRAME_HEADER; at + value.length <= end; at++) {
                if (bytes.slice(at, value.length).equals(ByteBuffer.wrap(value))) {
                    bytes.put(at, other);
                    found++;
                }
            }
            if (found > before) {
                seal(bytes, frame, end);
            }
            frame = end;
        }
        try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            file.write(bytes, 0);
        }
        return found;
    }

    /** Makes the checksums of a frame right: that of its payload, and that of its head with store and place. */
    private static void seal(ByteBuffer segment, int frame, int end) {
        segment.putInt(frame + PAYLOAD_CRC, crc(segment.slice(frame + FRAME_HEADER, end - frame - FRAME_HEADER)));
        ByteBuffer head = ByteBuffer.allocate(2 * Long.BYTES + FRAME_HEADER - LENGTH)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(segment.getLong(STORE_ID))
                .putLong((long) segment.getInt(FILE_ID) << Integer.SIZE | frame)
                .put(segment.slice(frame + LENGTH, FRAME_HEADER - LENGTH))
                .flip();
        segment.putInt(frame + HEADER_CRC, crc(head));
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
