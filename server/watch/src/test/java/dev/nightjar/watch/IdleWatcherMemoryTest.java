/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Measures the heap that idle watchers retain. */
@Tag("full")
class IdleWatcherMemoryTest {
    private static final int STREAMS = 100;
    private static final int WATCHERS_PER_STREAM = 1000;
    private static final int WATCHERS = STREAMS * WATCHERS_PER_STREAM;

    /** Includes the index, the watcher and a 33-byte key. */
    private static final long MAX_BYTES_PER_WATCHER = 260;

    private final TaskQueue loop = new TaskQueue();
    private final WatchShard shard = new WatchableStore(new SequenceStore(), WatchLimits.DEFAULT, WatchObserver.NONE)
            .openShard(new WatchEnvironment(loop, loop, (task, delay) -> {}, System::nanoTime, new Random(1)));
    private final CountingSink sink = new CountingSink();

    @Test
    void idle_watcher_uses_little_memory_and_releases_it() {
        long before = usedBytes();
        List<WatchStream> streams = createWatchers();

        assertThat(sink.watchers).isEqualTo(WATCHERS);
        assertThat((usedBytes() - before) / WATCHERS).isLessThan(MAX_BYTES_PER_WATCHER);

        for (WatchStream stream : streams) {
            for (int id = 0; id < WATCHERS_PER_STREAM; id++) {
                stream.cancel(id);
            }
        }
        assertThat(usedBytes() - before).as("left after all were canceled").isLessThan(1 << 20);
        assertThat(streams)
                .as("keeps the streams reachable during the measurement")
                .hasSize(STREAMS);
    }

    @ParameterizedTest
    @ValueSource(strings = {"nodes/*/pods/%d", "%d/*/a/**/b*c/**", "**/%1$d,*/%1$d/*"})
    void pattern_is_charged_at_least_what_it_retains(String patterns) {
        int watchers = 10_000;
        long before = usedBytes();
        WatchStream stream = shard.openStream(sink, WatcherMemory.UNMETERED);
        long charged = 0;
        for (int i = 0; i < watchers; i++) {
            KeySelector keys = RangeSets.selector(patterns.formatted(i));
            charged += WatcherMemory.bytesOf(keys);
            stream.create(new WatchCreate(keys, 0, 0, new WatchOptions(true, false, false, false, false)));
        }

        assertThat(usedBytes() - before).isBetween(charged / 3, charged);
        assertThat(stream.isSynced()).isTrue();
    }

    private List<WatchStream> createWatchers() {
        List<WatchStream> streams = Stream.generate(() -> shard.openStream(sink, WatcherMemory.UNMETERED))
                .limit(STREAMS)
                .toList();
        for (int i = 0; i < WATCHERS; i++) {
            byte[] key = "/registry/pods/ns-%03d/pod-%07d".formatted(i % 100, i).getBytes(StandardCharsets.US_ASCII);
            WatchOptions options = new WatchOptions(true, false, false, false, false);
            streams.get(i % STREAMS).create(new WatchCreate(key, new byte[0], 0, 0, options));
        }
        boolean ran = true;
        while (ran) {
            ran = loop.runOne();
        }
        return streams;
    }

    private static long usedBytes() {
        Runtime runtime = Runtime.getRuntime();
        for (int i = 0; i < 3; i++) {
            System.gc();
        }
        return runtime.totalMemory() - runtime.freeMemory();
    }

    /** Counts the open watchers without retaining any response. */
    private static final class CountingSink implements UnchunkedSink {
        int watchers;

        @Override
        public boolean isWritable() {
            return true;
        }

        @Override
        public int headerBytes(long revision) {
            return 0;
        }

        @Override
        public void created(long watchId, long revision) {
            watchers++;
        }

        @Override
        public void rejected(String reason, long revision) {
            throw new AssertionError(reason);
        }

        @Override
        public void canceled(long watchId, long revision) {
            watchers--;
        }

        @Override
        public void compacted(long watchId, long compactRevision) {
            throw new AssertionError("unexpected compaction");
        }

        @Override
        public void progress(long watchId, long revision) {
            throw new AssertionError("unexpected progress");
        }

        @Override
        public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
            throw new AssertionError("unexpected events");
        }

        @Override
        public void flush() {}

        @Override
        public void fail(Throwable cause) {
            throw new AssertionError(cause);
        }
    }
}
