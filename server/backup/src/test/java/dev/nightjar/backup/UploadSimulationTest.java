/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the tasks of two uploaders one request at a time, in a seeded order. Store and archive are in memory. The uploaders
 * are killed, their requests fail before or after they take effect, and the wall clock is set months back and a year ahead.
 * With odd seeds, the archive also loses files.
 */
class UploadSimulationTest {

    private static final Duration RETENTION = Duration.ofHours(10);
    private static final Duration BASE_INTERVAL = Duration.ofHours(2);
    private static final int STEPS = 80;

    @ParameterizedTest
    @ValueSource(longs = {0, 100})
    void reports_are_true_and_retention_is_kept_and_no_time_restores_a_later_change(long firstSeed) throws IOException {
        run(firstSeed, 5);
    }

    @Test
    @Tag("backup")
    void so_it_is_for_a_thousand_seeds() throws IOException {
        run(1000, 1000);
    }

    private static void run(long firstSeed, int count) throws IOException {
        for (long seed = firstSeed; seed < firstSeed + count; seed++) {
            try (Simulation simulation = new Simulation(seed)) {
                simulation.run();
            }
        }
    }

    private static final class Simulation implements AutoCloseable {
        private final Random random;
        private final List<String> steps = new ArrayList<>();
        private final AtomicLong wall =
                new AtomicLong(Instant.parse("2027-01-01T00:00:00Z").toEpochMilli());
        private final NavigableMap<String, byte[]> files = new TreeMap<>();
        private final ArchiveUrl url = ArchiveUrl.parse("file:///archive");
        private final TestMember member;
        private final List<Node> nodes = new ArrayList<>();

        /** The real time of each revision. */
        private final NavigableMap<Long, Long> revisions = new TreeMap<>();

        private final boolean losesFiles;
        private long offsetMillis;
        private boolean failing;

        /** The number of times that the archive has lost files. */
        private int losses;

        Simulation(long seed) throws IOException {
            random = new Random(seed);
            losesFiles = seed % 2 == 1;
            steps.add("seed " + seed);
            member = new TestMember(new FaultyFileSystem(), Path.of("/store"), wall);
        }

        /** An uploader and its tasks. */
        private final class Node {
            final Uploader uploader;
            final List<Task> tasks;

            /** The losses that had happened when the last completed check began. */
            int knownLosses = losses;

            /** The reported revision and the files when they were last compared. */
            List<Object> compared = List.of();

            Node() {
                var store = new MemoryStore(
                        files,
                        () -> {
                            Task.pause();
                            maybeFail();
                        },
                        Simulation.this::maybeFail);
                uploader = newUploader(store);
                tasks = List.of(new Task(uploader::maintain), new Task(uploader::uploadChanges), new Task(this::check));
            }

            private long check() throws IOException {
                int before = losses;
                boolean listing = tasks.getFirst().isRunning();
                try {
                    long delayNanos = uploader.check();
                    // A listing from before a loss may yet claim more than a check that passes has seen.
                    knownLosses = tasks.getLast().requests > 0 && !listing ? before : knownLosses;
                    return delayNanos;
                } catch (IOException e) {
                    knownLosses = UploadState.LOST.equals(e.getMessage()) ? before : knownLosses;
                    throw e;
                }
            }

            /** The requests in progress may still take effect. */
            void kill() {
                uploader.close();
                tasks.forEach(Task::finish);
            }
        }

        private void maybeFail() throws IOException {
            if (failing && random.nextInt(8) == 0) {
                throw new IOException("injected failure");
            }
        }

        private long realMillis() {
            return wall.get() - offsetMillis;
        }

        void run() throws IOException {
            put();
            nodes.add(new Node());
            catchUp();
            nodes.add(new Node());
            for (int i = 0; i < STEPS; i++) {
                step();
                checkRetention();
            }
            setOffset(0);
            failing = false;
            catchUp();
            assertThat(nodes.getFirst().uploader.status().getLagMs())
                    .as("%s", steps)
                    .isZero();
            assertThat(restore(RestoreTarget.LATEST)).as("%s", steps).isEqualTo(member.revision());
            put();
            catchUp();
            checkRetention();
            assertThat(restore(RestoreTarget.LATEST)).as("%s", steps).isEqualTo(member.revision());
            // Once the files from before a step of the clock have expired, it looks as if the clock had always been
            // wrong.
            long startMillis = branch().periods().getFirst().base().upload().millis();
            for (int i = 0;
                    i < 3 && losses == 0 && startMillis >= revisions.firstKey() && startMillis < realMillis();
                    i++) {
                checkTime(random.nextLong(startMillis + 1, realMillis() + 1));
            }
            checkExpiry();
        }

        private void step() throws IOException {
            int choice = random.nextInt(losesFiles ? 27 : 25);
            if (choice < 6) {
                put();
            } else if (choice < 10) {
                pass(Duration.ofMinutes(random.nextInt(1, 180)));
            } else if (choice < 21) {
                work(random.nextInt(1, 12));
            } else if (choice == 21) {
                steps.add("kill");
                nodes.forEach(Node::kill);
                member.restart();
                pass(Duration.ofMinutes(random.nextInt(600)));
                nodes.replaceAll(_ -> new Node());
            } else if (choice == 22) {
                int index = random.nextInt(2);
                steps.add("replace " + index);
                nodes.set(index, new Node()).kill();
            } else if (choice == 23) {
                setOffset(
                        offsetMillis != 0
                                ? 0
                                : Duration.ofDays(random.nextBoolean() ? -90 : 365)
                                        .toMillis());
            } else if (choice == 24) {
                failing = !failing;
            } else {
                lose();
            }
        }

        /** Deletes a file, all files from one on, or all files. */
        private void lose() throws IOException {
            if (random.nextBoolean()) {
                catchUp(); // so that there is a claim to be wrong about
            }
            List<String> names = files.keySet().stream()
                    .sorted(Comparator.comparing(name -> name.replaceAll(".*/|-[0-9a-f]{8}-.*", "")))
                    .toList();
            int kind = random.nextInt(3);
            int from = kind == 0 || names.isEmpty() ? 0 : random.nextInt(names.size());
            List<String> lost = names.subList(from, kind == 1 ? Math.min(from + 1, names.size()) : names.size());
            steps.add("lose " + lost.size() + " of " + names.size() + " files from " + from);
            lost.forEach(files::remove);
            losses++;
            if (random.nextBoolean()) {
                steps.add("check");
                nodes.getFirst().tasks.getLast().complete();
                checkReport(nodes.getFirst());
            }
        }

        private Uploader newUploader(ObjectStore store) {
            var config = new BackupConfig(
                    url,
                    null,
                    List.of(),
                    Duration.ZERO,
                    BASE_INTERVAL,
                    RETENTION,
                    Duration.ZERO,
                    BackupConfig.Restore.NEVER,
                    "",
                    null);
            var source = new Uploader.Source(
                    member.store(),
                    member.registries(),
                    wall::get,
                    () -> TimeUnit.MILLISECONDS.toNanos(realMillis()),
                    4096);
            Uploader uploader = new Uploader(config, archive(store), source, UploadPolicy.Limits.DEFAULT);
            uploader.activate();
            return uploader;
        }

        private Archive archive() {
            return archive(new MemoryStore(files, () -> {}, () -> {}));
        }

        private Archive archive(ObjectStore store) {
            try {
                return new Archive(url, store, null, List.of());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private void put() {
            long revision = member.put("key", "value");
            revisions.put(realMillis(), revision);
            steps.add("put " + revision);
        }

        private void pass(Duration duration) {
            steps.add("pass " + duration);
            wall.addAndGet(duration.toMillis());
        }

        private void setOffset(long millis) {
            steps.add("clock " + Duration.ofMillis(millis).toDays());
            wall.addAndGet(millis - offsetMillis);
            offsetMillis = millis;
        }

        private void work(int requests) throws IOException {
            for (int i = 0; i < requests; i++) {
                int index = random.nextInt(4) / 3;
                int task = random.nextInt(5) / 2;
                steps.add(index + "." + task);
                Node node = nodes.get(index);
                if (task == 0
                        && !node.tasks.get(0).isRunning()
                        && !node.tasks.get(1).isRunning()) {
                    node.tasks.get(1).step(); // the delta thread looks at the changes every second
                }
                node.tasks.get(task).step();
                checkReport(node);
            }
        }

        private void catchUp() throws IOException {
            nodes.forEach(node -> node.tasks.forEach(Task::finish));
            for (int i = 0; i < 3; i++) {
                nodes.getFirst().tasks.forEach(Task::complete);
            }
            checkReport(nodes.getFirst());
        }

        private Branch branch() throws IOException {
            return Catalog.list(archive()).select(null);
        }

        /** The reported revision must be restorable, unless files were lost after the last check began. */
        private void checkReport(Node node) throws IOException {
            long reported = node.uploader.status().getRevision();
            List<Object> inputs = List.of(reported, List.copyOf(files.keySet()));
            if (reported > 0 && node.knownLosses == losses && !inputs.equals(node.compared)) {
                node.compared = inputs;
                assertThat(branch().periods())
                        .as("revision %s after %s", reported, steps)
                        .anyMatch(period -> period.end().revision() >= reported);
            }
        }

        /** Unless it has lost files, the archive must have a period that starts before the retention does. */
        private void checkRetention() throws IOException {
            if (losses > 0) {
                return;
            }
            Map.Entry<Long, Long> oldest = revisions.floorEntry(realMillis() - RETENTION.toMillis());
            long needed = (oldest == null ? revisions.firstEntry() : oldest).getValue();
            assertThat(branch().periods().getFirst().base().upload().revision())
                    .as("%s", steps)
                    .isLessThanOrEqualTo(needed);
        }

        private void checkTime(long millis) {
            long expected = Objects.requireNonNull(revisions.lowerEntry(millis)).getValue();
            try {
                assertThat(restore(
                                RestoreTarget.ofTime(Instant.ofEpochMilli(millis), Instant.ofEpochMilli(wall.get()))))
                        .as("at %s after %s", Instant.ofEpochMilli(millis), steps)
                        .isLessThanOrEqualTo(expected);
            } catch (IOException e) {
                assertThat(e).as("%s", steps).hasMessageFindingMatch("is ambiguous|does not reach back|has a gap");
            }
        }

        /** Once the clock is right again, old files go. */
        private void checkExpiry() throws IOException {
            long revision = member.revision();
            for (int i = 0; i < 5; i++) {
                pass(BASE_INTERVAL.multipliedBy(2));
                put();
                catchUp();
            }
            assertThat(branch().entries().getFirst().upload().revision())
                    .as("%s", steps)
                    .isGreaterThan(revision);
        }

        /** Reads the records of a target, and returns their revision. */
        private long restore(RestoreTarget target) throws IOException {
            Branch branch = branch();
            Branch.Chain chain = branch.plan(target, Catalog.Entry::isComplete);
            try (ChainReader reader = new ChainReader(archive(), chain, target, branch.indexBefore(target), _ -> {})) {
                while (reader.next() != null) {
                    assertThat(reader.revision()).isLessThanOrEqualTo(member.revision());
                }
                return reader.revision();
            }
        }

        @Override
        public void close() throws IOException {
            nodes.forEach(Node::kill);
            member.close();
        }
    }

    /** Runs a task of an uploader on a thread that pauses before each request. Only one thread runs at any time. */
    private static final class Task {
        private static final ScopedValue<Task> CURRENT = ScopedValue.newInstance();

        private final Worker.Task body;
        private final Semaphore resumed = new Semaphore(0);
        private final Semaphore paused = new Semaphore(0);
        private boolean running;

        /** The number of requests of the current run. */
        private int requests;

        private @Nullable Throwable crash;

        Task(Worker.Task body) {
            this.body = body;
        }

        static void pause() {
            CURRENT.get().paused.release();
            CURRENT.get().resumed.acquireUninterruptibly();
        }

        boolean isRunning() {
            return running;
        }

        /** Starts the task or lets it make one request, and waits for its next request or its end. */
        void step() {
            if (running) {
                requests++;
                resumed.release();
            } else {
                requests = 0;
                running = true;
                Thread.startVirtualThread(() -> ScopedValue.where(CURRENT, this).run(this::run));
            }
            paused.acquireUninterruptibly();
            if (crash != null) {
                throw new AssertionError(crash);
            }
        }

        /** Finishes the current run, or else a new one. */
        void complete() {
            step();
            finish();
        }

        void finish() {
            while (running) {
                step();
            }
        }

        private void run() {
            try {
                var _ = body.run();
            } catch (IOException | CancellationException _) {
                // A worker would repeat the task, as a later step does.
            } catch (RuntimeException | Error e) {
                crash = e;
            } finally {
                running = false;
                paused.release();
            }
        }
    }

    @FunctionalInterface
    private interface Hook {
        void run() throws IOException;
    }

    /** Calls one hook before each request, and another after a change. */
    private record MemoryStore(NavigableMap<String, byte[]> files, Hook before, Hook after) implements ObjectStore {
        @Override
        public void put(String name, byte[] content) throws IOException {
            before.run();
            files.put(name, content);
            after.run();
        }

        @Override
        public InputStream open(String name) throws IOException {
            before.run();
            byte[] content = files.get(name);
            if (content == null) {
                throw new NoSuchFileException(name);
            }
            return new ByteArrayInputStream(content);
        }

        @Override
        public void list(ObjLongConsumer<String> visitor) throws IOException {
            before.run();
            files.forEach((name, content) -> visitor.accept(name, content.length));
        }

        @Override
        public List<String> children(String directory, String startAfter) throws IOException {
            before.run();
            return files.keySet().stream()
                    .filter(name -> name.startsWith(directory))
                    .map(name -> name.substring(directory.length()).split("/", -1)[0])
                    .filter(name -> name.compareTo(startAfter) > 0)
                    .distinct()
                    .toList();
        }

        @Override
        public void delete(String name) throws IOException {
            before.run();
            files.remove(name);
            after.run();
        }

        @Override
        public void close() {}
    }
}
