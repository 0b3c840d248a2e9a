/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.catchup;

import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.overwriteAndMovePrevious;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreTestUtil;
import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import dev.nightjar.watch.source.WatchHistory;
import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs on a real store, whose segment merges move records. */
final class ChunkedRevisionTest {
    @ParameterizedTest
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void chunked_response_fails_before_it_omits_a_measured_previous_value(boolean fragment, boolean compacted)
            throws IOException {
        try (MvccStore store = MvccStore.open(StoreTestUtil.log(new FaultyFileSystem(), "/store"))) {
            long revision = overwriteAndMovePrevious(store, 100);
            ChunkedRevision response = new ChunkedRevision(
                    new WatchHistory(store.changes(), new EventHistory(1 << 20, revision)),
                    new WatchLimits.Revision(400, 1000, 10, 2),
                    RangeSets.selector("a..z"),
                    new WatchOptions(false, false, false, true, fragment),
                    revision,
                    0,
                    false,
                    null);
            while (!response.hasChunk() && response.failure() == null) {
                response.read();
            }
            response.dropAddresses();
            if (compacted) {
                compactAndMerge(store);
            }

            while (!response.isFinished() && response.failure() == null) {
                if (response.hasChunk()) {
                    assertThat(response.takeChunk().prevKv(0)).isNotNull();
                } else {
                    response.read();
                }
            }

            assertThat(response.isFinished()).isEqualTo(!compacted);
            response.close();
        }
    }
}
