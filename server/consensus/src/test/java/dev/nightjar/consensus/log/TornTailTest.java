/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Corrupts every byte of a segment with the groups {@code [1 2] [3 4 5] [6 7 8]}. */
@AlsoWithWindowsRules
class TornTailTest {
    private static final int GROUP_2 = 3;
    private static final int GROUP_3 = 6;
    private static final int LAST = 8;
    private static final Path FIRST_FILE = TestLogs.DIRECTORY.resolve("first");

    private final FaultyFileSystem files = new FaultyFileSystem();

    /** The offset of each record in order, then the end offset. */
    private final List<Integer> offsets = new ArrayList<>();

    private Path segment = Path.of("");

    @BeforeEach
    void write() throws Exception {
        try (RaftLog log = TestLogs.open(files)) {
            log.append(TestLogs.group(1, 2, 1));
            log.append(TestLogs.group(GROUP_2, 3, 1));
            log.append(TestLogs.group(GROUP_3, 3, 1));
        }
        segment = TestLogs.lastSegment(files);
        int offset = RaftSegmentHeader.BYTES;
        for (int index = 1; index <= LAST; index++) {
            offsets.add(offset);
            offset += LogRecord.sizeOf(TestLogs.payload(index, 1).length());
        }
        offsets.add(offset);
        assertThat(files.content(segment)[offset - 1]).isNotZero();
        assertThat(files.content(segment)[offset]).isZero();
    }

    private int start(int index) {
        return offsets.get(index - 1);
    }

    private int end() {
        return offsets.getLast();
    }

    /** Returns the index of the last record that ends at or before an offset. */
    private int lastCompleteBefore(int offset) {
        int index = 0;
        while (index < LAST && offsets.get(index + 1) <= offset) {
            index++;
        }
        return index;
    }

    private FaultyFileSystem with(byte[] content) throws Exception {
        FaultyFileSystem copy = files.copy();
        copy.damage(segment, content);
        return copy;
    }

    private static void assertEndsWith(FaultyFileSystem damaged, int last) throws Exception {
        try (RaftLog log = TestLogs.open(damaged)) {
            TestLogs.assertContains(log, 1, last);
            log.append(TestLogs.group(last + 1, 2, 9));
        }
        try (RaftLog log = TestLogs.open(damaged)) {
            TestLogs.assertContains(log, 1, last + 2);
        }
    }

    @Test
    void truncated_file_recovers_to_the_last_complete_record() throws Exception {
        for (int cut = RaftSegmentHeader.BYTES; cut < end(); cut++) {
            assertEndsWith(with(Arrays.copyOf(files.content(segment), cut)), lastCompleteBefore(cut));
        }
    }

    @Test
    void zeroed_tail_of_the_last_group_is_truncated() throws Exception {
        for (int cut = start(GROUP_3); cut < end(); cut++) {
            byte[] content = files.content(segment);
            Arrays.fill(content, cut, end(), (byte) 0);
            // Payloads end in a space, so zeroing any suffix changes the record.
            assertEndsWith(with(content), lastCompleteBefore(cut));
        }
    }

    @Test
    void garbage_in_the_last_group_is_truncated() throws Exception {
        Random random = new Random(42);
        for (int cut = start(GROUP_3); cut < end(); cut++) {
            byte[] content = files.content(segment);
            byte[] garbage = new byte[end() - cut];
            random.nextBytes(garbage);
            garbage[0] = (byte) ~content[cut];
            System.arraycopy(garbage, 0, content, cut, garbage.length);
            assertEndsWith(with(content), lastCompleteBefore(cut));
        }
    }

    @Test
    void garbage_after_the_last_record_is_truncated() throws Exception {
        byte[] content = files.content(segment);
        content[end() + 700] = 1;
        assertEndsWith(with(content), LAST);
    }

    @Test
    void hole_in_the_last_group_truncates_the_valid_records_after_it() throws Exception {
        for (int hole = start(GROUP_3); hole < start(LAST); hole++) {
            byte[] content = files.content(segment);
            content[hole] ^= 0x10;
            assertEndsWith(with(content), lastCompleteBefore(hole));
        }
    }

    @Test
    void bit_flip_in_an_earlier_group_is_reported_with_file_and_offset() throws Exception {
        for (int hole = start(1); hole < start(GROUP_3); hole++) {
            byte[] content = files.content(segment);
            content[hole] ^= 0x01;
            int damaged = lastCompleteBefore(hole) + 1;
            assertThatThrownBy(() -> TestLogs.open(with(content)))
                    .isInstanceOfSatisfying(LogCorruptException.class, e -> {
                        assertThat(e.file()).isEqualTo("wal/" + segment.getFileName());
                        assertThat(e.offset()).isEqualTo(start(damaged));
                    });
        }
    }

    @Test
    void zeroed_earlier_group_is_corruption() throws Exception {
        byte[] content = files.content(segment);
        Arrays.fill(content, start(GROUP_2), start(GROUP_3), (byte) 0);
        assertThatThrownBy(() -> TestLogs.open(with(content)))
                .isInstanceOf(LogCorruptException.class)
                .hasMessageContaining("entry 3 is damaged, but a later one at offset " + start(GROUP_3) + " is valid");
    }

    @Test
    void bit_flip_in_the_segment_header_is_corruption() throws Exception {
        for (int i = 0; i < RaftSegmentHeader.BYTES; i++) {
            byte[] content = files.content(segment);
            content[i] ^= 0x40;
            assertThatThrownBy(() -> TestLogs.open(with(content))).isInstanceOf(LogCorruptException.class);
        }
    }

    @Test
    void invalid_tail_of_an_earlier_segment_is_corruption() throws Exception {
        try (RaftLog log = TestLogs.open(files)) {
            long index = LAST + 1;
            while (TestLogs.lastSegment(files).equals(segment)) {
                log.append(TestLogs.group(index++, 1, 1));
            }
        }
        byte[] content = files.content(segment);
        int last = content.length - 1;
        while (content[last] == 0) {
            last--;
        }
        content[last] ^= 1;
        FaultyFileSystem damaged = with(content);
        assertThatThrownBy(() -> TestLogs.open(damaged)).isInstanceOf(LogCorruptException.class);
        assertThat(damaged.content(segment)).as("corrupt file is unchanged").isEqualTo(content);
        Arrays.fill(content, last - 40, content.length, (byte) 0);
        assertThatThrownBy(() -> TestLogs.open(with(content))).isInstanceOf(LogCorruptException.class);
    }

    @Test
    void missing_segment_is_corruption() throws Exception {
        long index = LAST + 1;
        try (RaftLog log = TestLogs.open(files)) {
            while (files.list(TestLogs.DIRECTORY).stream()
                            .filter(RaftSegmentHeader::isSegmentName)
                            .count()
                    < 3) {
                log.append(TestLogs.group(index++, 1, 1));
            }
        }
        List<String> names = files.list(TestLogs.DIRECTORY).stream()
                .filter(RaftSegmentHeader::isSegmentName)
                .sorted()
                .toList();
        FaultyFileSystem withoutFirst = files.copy();
        withoutFirst.lose(TestLogs.DIRECTORY.resolve(names.getFirst()));
        assertThatThrownBy(() -> TestLogs.open(withoutFirst)).isInstanceOf(LogCorruptException.class);
        FaultyFileSystem withoutMiddle = files.copy();
        withoutMiddle.lose(TestLogs.DIRECTORY.resolve(names.get(1)));
        assertThatThrownBy(() -> TestLogs.open(withoutMiddle)).isInstanceOf(LogCorruptException.class);
        FaultyFileSystem withoutNewest = files.copy();
        withoutNewest.lose(TestLogs.DIRECTORY.resolve(names.getLast()));
        assertThatThrownBy(() -> TestLogs.open(withoutNewest))
                .isInstanceOf(LogCorruptException.class)
                .hasMessageContainingAll(names.getLast(), "the newest segment");
        withoutNewest.lose(TestLogs.DIRECTORY.resolve(names.get(1)));
        assertThatThrownBy(() -> TestLogs.open(withoutNewest)).isInstanceOf(LogCorruptException.class);
        FaultyFileSystem withoutState = files.copy();
        withoutState.lose(FIRST_FILE);
        assertThatThrownBy(() -> TestLogs.open(withoutState)).isInstanceOf(LogCorruptException.class);
    }

    @Test
    void missing_last_file_is_corruption() throws Exception {
        files.lose(TestLogs.DIRECTORY.resolve("last"));
        assertThatThrownBy(() -> TestLogs.open(files))
                .isInstanceOf(LogCorruptException.class)
                .hasMessageContainingAll("last", "the file is missing");
    }

    @Test
    void bit_flip_in_the_first_file_is_corruption() throws Exception {
        for (int i = 0; i < files.content(FIRST_FILE).length; i++) {
            byte[] content = files.content(FIRST_FILE);
            content[i] ^= 0x02;
            FaultyFileSystem damaged = files.copy();
            damaged.damage(FIRST_FILE, content);
            assertThatThrownBy(() -> TestLogs.open(damaged)).isInstanceOf(IOException.class);
        }
    }
}
