/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.CodedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Covers logs that a real etcd does not write on demand. */
final class EtcdWalTest {
    private static final long SELF = 5;

    private final CRC32C checksum = new CRC32C();
    private final EtcdWal wal = new EtcdWal();
    private ByteBuffer file = ByteBuffer.allocate(0);

    @BeforeEach
    void bootstrap() throws IOException {
        startFile();
        record(5, message(0, 0));
        addMember(1, SELF);
    }

    /** Encodes numbers and byte arrays as the fields 1, 2 and so on. */
    private static byte[] message(Object... fields) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes);
        for (int i = 0; i < fields.length; i++) {
            if (fields[i] instanceof Number number) {
                out.writeUInt64(i + 1, number.longValue());
            } else {
                out.writeByteArray(i + 1, (byte[]) fields[i]);
            }
        }
        out.flush();
        return bytes.toByteArray();
    }

    private void startFile() throws IOException {
        file = ByteBuffer.allocate(1024).order(ByteOrder.LITTLE_ENDIAN);
        record(4, message());
        record(1, message(SELF, 9));
    }

    private void record(int type, byte[] data) throws IOException {
        checksum.update(data);
        byte[] record = message(type, checksum.getValue(), data);
        int padding = -record.length & 7;
        file.putLong(record.length | (padding == 0 ? 0 : (0x80L | padding) << 56))
                .put(record)
                .put(new byte[padding]);
    }

    private void addMember(long index, long id) throws IOException {
        record(2, message(1, 1, index, message(0, 0, id)));
    }

    @Test
    void reads_a_log_whose_first_file_was_purged() throws IOException {
        startFile();
        record(5, message(7, 2, message(SELF)));

        wal.read(file.clear());

        assertThat(wal.isSingleMember(List.of(SELF, 6L, 7L))).isTrue();
        assertThat(wal.lastCommandIndex()).isEqualTo(7);
    }

    @Test
    void rejects_a_missing_file_in_the_middle() throws IOException {
        wal.read(file.clear());
        startFile();
        startFile();

        assertThatThrownBy(() -> wal.read(file.clear())).hasMessageContaining("checksum");
    }

    @Test
    void rejects_records_after_a_hole() throws IOException {
        file.putLong(0);
        addMember(2, 6);

        assertThatThrownBy(() -> wal.read(file.clear())).hasMessageContaining("data after the last record");
    }

    @Test
    void ignores_entries_that_a_new_leader_has_replaced() throws IOException {
        addMember(2, 6);
        addMember(3, 7);
        record(2, message(0, 2, 2));

        wal.read(file.clear());

        assertThat(wal.isSingleMember(List.of(SELF, 6L, 7L))).isTrue();
        assertThat(wal.lastIndex()).isEqualTo(2);
        assertThat(wal.lastCommandIndex()).isEqualTo(1);
    }

    @Test
    void counts_a_member_that_was_added_while_a_snapshot_was_written() throws IOException {
        addMember(2, 6);
        record(5, message(1, 1, message(SELF)));

        wal.read(file.clear());

        assertThat(wal.isSingleMember(List.of(SELF, 6L, 7L))).isFalse();
        assertThat(wal.isSingleMember(List.of(SELF)))
                .as("if etcd rejected the addition")
                .isTrue();
    }

    @ParameterizedTest
    @CsvSource({"1, 2", "2, 0"})
    void log_counts_as_restored_until_an_election(long term, int members) throws IOException {
        addMember(2, 6);
        record(5, message(2, 1));
        record(3, message(term));

        wal.read(file.clear());

        assertThat(wal.restoredMembers()).hasSize(members);
    }
}
