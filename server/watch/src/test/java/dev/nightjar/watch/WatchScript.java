/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.range.KeyText;
import dev.nightjar.mvcc.range.RangeSets;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Runs a script against one shard. Lines that start with {@code >} are commands; the others are the expected responses.
 * All queued tasks run after each command, unless {@code hold} is in effect.
 *
 * <pre>
 *   put KEY VALUE, del KEY, delrange FROM TO, txn put K V, del K, ...
 *   compact N [drop]      "drop" also removes the obsolete records
 *   compact N drop moved  the retained history lacks the previous values, as if a merge had moved them
 *   evict                 gives up all retained history
 *   omit N                puts "many" up to revision N, bypassing the in-memory history
 *   wait MILLIS           advances the clock
 *   hold, run             stops and resumes running tasks
 *   STREAM create KEY [to=END] [start=N] [id=N] [noput] [nodelete] [prev] [progress] [fragment]
 *   STREAM create KEY[..END],KEY[..END]... [options]
 *   STREAM cancel ID, STREAM progress, STREAM close
 *   STREAM allow N|all    the stream accepts N more responses
 *   STREAM chunks yes|no  whether the sink prefers chunked responses
 *   STREAM batch          the sink allows batching
 *   STREAM throttle       the sink throttles retries
 * </pre>
 */
final class WatchScript {
    /** What the streams have charged. Queues have a limit, of which optional entries get half. */
    static final class Memory implements WatcherMemory {
        private static final int MAX_QUEUED_BYTES = 1 << 16;

        long watcherBytes;
        long queuedBytes;

        @Override
        public void addWatchers(long bytes) {
            watcherBytes += bytes;
        }

        @Override
        public boolean tryAddQueued(long bytes, boolean optional) {
            boolean fits = bytes <= 0 || queuedBytes + bytes <= MAX_QUEUED_BYTES / (optional ? 2 : 1);
            queuedBytes += fits ? bytes : 0;
            return fits;
        }
    }

    final Memory memory = new Memory();

    private final MemoryStore store = new MemoryStore();
    private final TaskQueue loop = new TaskQueue();
    private final TaskQueue reader = new TaskQueue();
    private final ManualTimer timer = new ManualTimer(loop);
    private final Counters counters = new Counters();
    private final InterceptingHistory history;
    private final WatchableStore watchable;
    private final WatchShard shard;
    private final Map<String, WatchStream> streams = new HashMap<>();
    private final Map<String, Transcript> sinks = new HashMap<>();
    private final List<String> output = new ArrayList<>();
    private boolean held;

    WatchScript() {
        this(WatchLimits.DEFAULT, WatchLimits.DEFAULT.historyBytes());
    }

    /** Creates a shard without send queues, whose watchers fall behind at the first response that cannot be written. */
    WatchScript(WatchLimits limits, long historyBytes) {
        this(limits, historyBytes, 0);
    }

    WatchScript(WatchLimits base, long historyBytes, int queuedResponses) {
        WatchLimits.Stream stream = base.stream();
        WatchLimits limits = new WatchLimits(
                base.historyBytes(),
                base.dispatch(),
                base.catchUp(),
                base.revision(),
                new WatchLimits.Stream(
                        stream.responseBytes(), stream.fragmentBytes(), stream.compactedIds(), queuedResponses),
                base.progressInterval(),
                base.maxThrottleDelay());
        history = new InterceptingHistory(historyBytes, EventHistory.TRIMMED_BYTES, store.publishedRevision());
        watchable = new WatchableStore(store, limits, counters, history);
        shard = watchable.openShard(new WatchEnvironment(loop, reader, timer, timer::now, new Random(1)));
    }

    /** Runs a script and asserts that it produces the responses that it lists. */
    void check(String script) {
        for (String line : script.lines().toList()) {
            if (line.startsWith(">")) {
                output.add(line);
                execute(line.substring(1).strip());
                runUnlessHeld();
            }
        }
        assertThat(String.join("\n", output) + "\n").isEqualTo(script);
        output.clear();
        sinks.forEach((name, sink) -> {
            if (!stream(name).isClosed()) {
                assertThat(sink.unflushed()).as("unflushed of " + name).isZero();
            }
        });
    }

    MemoryStore store() {
        return store;
    }

    Counters counters() {
        return counters;
    }

    WatchShard shard() {
        return shard;
    }

    InterceptingHistory history() {
        return history;
    }

    WatchableStore watchable() {
        return watchable;
    }

    TaskQueue loop() {
        return loop;
    }

    TaskQueue reader() {
        return reader;
    }

    ManualTimer timer() {
        return timer;
    }

    Transcript sink(String name) {
        stream(name);
        return Objects.requireNonNull(sinks.get(name));
    }

    WatchStream stream(String name) {
        return streams.computeIfAbsent(name, missing -> {
            Transcript sink = new Transcript(name, output::add);
            sinks.put(name, sink);
            return shard.openStream(sink, memory);
        });
    }

    /** Writes puts without running any task. Each value is its revision. */
    void puts(int count, UnaryOperator<String> key) {
        for (int i = 0; i < count; i++) {
            String revision = Long.toString(store.publishedRevision() + 1);
            write(List.of(new MemoryStore.Op(key.apply(revision), revision)));
        }
    }

    /** Returns and clears the recorded responses. */
    List<String> takeOutput() {
        List<String> taken = List.copyOf(output);
        output.clear();
        return taken;
    }

    void run() {
        boolean ran = true;
        for (int tasks = 0; ran; tasks++) {
            ran = loop.runOne() || reader.runOne();
            assertThat(tasks).as("tasks run").isLessThan(1_000_000);
        }
    }

    private void runUnlessHeld() {
        if (!held) {
            run();
        }
    }

    void execute(String command) {
        String[] words = command.split(" ", -1);
        switch (words[0]) {
            case "put" -> write(List.of(new MemoryStore.Op(words[1], words.length > 2 ? words[2] : "")));
            case "del" -> write(List.of(new MemoryStore.Op(words[1], null)));
            case "delrange" ->
                write(store.keys(words[1], words[2]).stream()
                        .map(key -> new MemoryStore.Op(key, null))
                        .toList());
            case "txn" ->
                write(Arrays.stream(command.substring(4).split(", ", -1))
                        .map(WatchScript::operation)
                        .toList());
            case "compact" -> {
                store.setPreviousMoved(words.length > 3);
                compact(Long.parseLong(words[1]), words.length > 2);
            }
            case "evict" -> {
                while (shard.retention().deletedBytes() > 0) {
                    shard.evictRetainedHistory();
                }
            }
            case "omit" -> omit(Long.parseLong(words[1]));
            case "wait" -> elapse(Long.parseLong(words[1]));
            case "hold" -> held = true;
            case "run" -> held = false;
            default -> streamCommand(words[0], Arrays.copyOfRange(words, 1, words.length));
        }
    }

    private static MemoryStore.Op operation(String text) {
        String[] words = text.split(" ", -1);
        return words[0].equals("put") ? new MemoryStore.Op(words[1], words[2]) : new MemoryStore.Op(words[1], null);
    }

    private void write(List<MemoryStore.Op> ops) {
        var changes = store.write(ops);
        if (!changes.isEmpty()) {
            watchable.append(changes);
            store.publish();
            watchable.wake();
        }
    }

    private void compact(long revision, boolean drop) {
        watchable.beforeCompaction(revision);
        runUnlessHeld();
        store.compact(revision);
        if (drop) {
            store.dropCompacted();
        }
    }

    private void omit(long revision) {
        watchable.append(List.of(Change.gap(revision)));
        while (store.publishedRevision() < revision) {
            String value = Long.toString(store.publishedRevision() + 1);
            store.write(List.of(new MemoryStore.Op("many", value)));
            store.publish();
        }
        watchable.wake();
    }

    void elapse(long millis) {
        long left = TimeUnit.MILLISECONDS.toNanos(millis);
        while (left > 0) {
            left = timer.advance(left);
            run();
        }
    }

    private void streamCommand(String name, String[] words) {
        WatchStream stream = stream(name);
        switch (words[0]) {
            case "create" -> stream.create(request(words));
            case "refuse" -> stream.reject(words[1]);
            case "cancel" -> stream.cancel(Long.parseLong(words[1]));
            case "progress" -> stream.requestProgress();
            case "close" -> {
                stream.close();
                streams.remove(name);
                sinks.remove(name);
            }
            case "allow" -> {
                int capacity = words[1].equals("all") ? Transcript.UNLIMITED : Integer.parseInt(words[1]);
                if (sink(name).capacity(capacity)) {
                    stream.onWritable();
                }
            }
            case "chunks" -> sink(name).preferChunks(words[1].equals("yes"));
            case "throttle" -> sink(name).throttleRetries();
            case "batch" -> sink(name).allowBatching();
            default -> throw new IllegalArgumentException(words[0]);
        }
    }

    private static WatchCreate request(String[] words) {
        List<String> options = List.of(words).subList(2, words.length);
        String end = option(options, "to=");
        String start = option(options, "start=");
        String id = option(options, "id=");
        long startRevision = start == null ? 0 : Long.parseLong(start);
        long watchId = id == null ? 0 : Long.parseLong(id);
        WatchOptions flags = new WatchOptions(
                options.contains("progress"),
                options.contains("noput"),
                options.contains("nodelete"),
                options.contains("prev"),
                options.contains("fragment"));
        if (words[1].contains(",") || words[1].contains("*")) {
            return new WatchCreate(RangeSets.selector(words[1]), startRevision, watchId, flags);
        }
        return new WatchCreate(
                KeyText.bytes(words[1].equals("-") ? "" : words[1]).toByteArray(),
                KeyText.bytes(end == null ? "" : end).toByteArray(),
                startRevision,
                watchId,
                flags);
    }

    private static @Nullable String option(List<String> options, String prefix) {
        return options.stream()
                .filter(option -> option.startsWith(prefix))
                .map(option -> option.substring(prefix.length()))
                .findFirst()
                .orElse(null);
    }
}
