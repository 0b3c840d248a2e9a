/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeletedKeysTest {
    private static final int KEYS = 1000;

    /** The log has up to 500 different keys, which take about 100 bytes each. */
    @ParameterizedTest
    @CsvSource({"100000, 1, 1", "10000, 2, 6", "1, 100, 501"})
    void log_is_read_once_for_as_many_keys_as_fit(int maxBytes, int minReads, int maxReads) {
        for (int seed = 0; seed < 10; seed++) {
            Random random = new Random(seed);
            List<ByteString> log =
                    random.ints(500, 0, KEYS).mapToObj(DeletedKeysTest::key).toList();
            var reads = new AtomicInteger();
            var deleted = new DeletedKeys(
                    action -> {
                        reads.incrementAndGet();
                        log.forEach(action);
                    },
                    maxBytes);

            for (int i = 0; i < KEYS; i += 1 + random.nextInt(3)) {
                assertThat(deleted.contains(key(i)))
                        .as("seed %d, key %d", seed, i)
                        .isEqualTo(log.contains(key(i)));
            }
            assertThat(reads).hasValueBetween(minReads, maxReads);
        }
    }

    private static ByteString key(int number) {
        return ByteString.copyFromUtf8(Integer.toString(KEYS + number));
    }
}
