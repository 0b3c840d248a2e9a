/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.objectstore.ArchiveUrl;
import dev.nightjar.backup.objectstore.ObjectStore;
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
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the tasks of two uploaders in a seeded order, without their threads. Store and archive are in memory. The uploaders
 * are killed, their requests fail before or after they take effect, and the wall clock is set months back and a year ahead.
 */
class UploadSimulationTest {

    private static final Duration RETENTION = Duration.ofHours(10);
    private static final Duration BASE_INTERVAL = Duration.ofHours(2);
    private static final int STEPS = 60;

    @ParameterizedTest
    @ValueSource(longs = {0, 100})
    void retention_is_kept_and_no_time_restores_a_later_change(long firstSeed) throws IOException {
        run(firstSeed, 10);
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
        private final MemoryStore files = new MemoryStore();
        private final ArchiveUrl url = ArchiveUrl.parse("file:///archive");
        private final TestMember member;
        private final List<Uploader> uploaders = new ArrayList<>();

        /** The real time of each revision. */
        private final NavigableMap<Long, Long> revisions = new TreeMap<>();

        private long offsetMillis;

        Simulation(long seed) throws IOException {
            random = new Random(seed);
            steps.add("seed " + seed);
            member = new TestMember(new FaultyFileSystem(), Path.of("/store"), wall);
        }

        private long realMillis() {
            return wall.get() - offsetMillis;
        }

        void run() throws IOException {
            put();
            uploaders.add(newUploader());
            catchUp();
            uploaders.add(newUploader());
            for (int i = 0; i < STEPS; i++) {
                step();
                checkRetention();
            }
            setOffset(0);
            files.failures = null;
            put();
            catchUp();
            checkRetention();
            assertThat(restore(RestoreTarget.LATEST)).as("%s", steps).isEqualTo(member.revision());
            // Once the files from before a step of the clock have expired, it looks as if the clock had always been
            // wrong.
            long startMillis = branch().periods().getFirst().base().upload().millis();
            for (int i = 0; i < 3 && startMillis >= revisions.firstKey() && startMillis < realMillis(); i++) {
                checkTime(random.nextLong(startMillis + 1, realMillis() + 1));
            }
            checkExpiry();
        }

        private void step() throws IOException {
            int choice = random.nextInt(20);
            if (choice < 6) {
                put();
            } else if (choice < 10) {
                pass(Duration.ofMinutes(random.nextInt(1, 180)));
            } else if (choice < 16) {
                work(random.nextInt(4) / 3, choice < 13);
            } else if (choice == 16) {
                steps.add("kill");
                uploaders.forEach(Uploader::close);
                member.restart();
                pass(Duration.ofMinutes(random.nextInt(600)));
                uploaders.replaceAll(_ -> newUploader());
            } else if (choice == 17) {
                int index = random.nextInt(2);
                steps.add("replace " + index);
                uploaders.set(index, newUploader()).close();
            } else if (choice == 18) {
                setOffset(
                        offsetMillis != 0
                                ? 0
                                : Duration.ofDays(random.nextBoolean() ? -90 : 365)
                                        .toMillis());
            } else {
                files.failures = files.failures == null ? random : null;
            }
        }

        private Uploader newUploader() {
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
            Uploader uploader = new Uploader(config, archive(), source, UploadPolicy.Limits.DEFAULT);
            uploader.activate();
            return uploader;
        }

        private Archive archive() {
            try {
                return new Archive(url, files, null, List.of());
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

        /** The delta thread runs every second, and so before every listing. */
        private void work(int index, boolean lists) {
            steps.add((lists ? "list " : "upload ") + index);
            try {
                var _ = uploaders.get(index).uploadChanges();
                if (lists) {
                    var _ = uploaders.get(index).maintain();
                }
            } catch (IOException e) {
                steps.add("failed: " + e.getMessage());
            }
        }

        private void catchUp() throws IOException {
            for (int i = 0; i < 2; i++) {
                var _ = uploaders.getFirst().maintain();
                var _ = uploaders.getFirst().uploadChanges();
            }
        }

        private Branch branch() throws IOException {
            Random failures = files.failures;
            files.failures = null;
            Branch branch = Catalog.list(archive()).select(null);
            files.failures = failures;
            return branch;
        }

        /** The archive must have one period, which starts before the retention does. */
        private void checkRetention() throws IOException {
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
            uploaders.forEach(Uploader::close);
            member.close();
        }
    }

    private static final class MemoryStore implements ObjectStore {
        private final NavigableMap<String, byte[]> files = new TreeMap<>();

        /** While it is set, it decides which requests fail. */
        @Nullable
        Random failures;

        private void maybeFail() throws IOException {
            if (failures != null && failures.nextInt(6) == 0) {
                throw new IOException("injected failure");
            }
        }

        @Override
        public void put(String name, byte[] content) throws IOException {
            maybeFail();
            files.put(name, content);
            maybeFail();
        }

        @Override
        public InputStream open(String name) throws IOException {
            maybeFail();
            byte[] content = files.get(name);
            if (content == null) {
                throw new NoSuchFileException(name);
            }
            return new ByteArrayInputStream(content);
        }

        @Override
        public void list(ObjLongConsumer<String> visitor) throws IOException {
            maybeFail();
            files.forEach((name, content) -> visitor.accept(name, content.length));
        }

        @Override
        public List<String> children(String directory, String startAfter) throws IOException {
            maybeFail();
            return files.keySet().stream()
                    .filter(name -> name.startsWith(directory))
                    .map(name -> name.substring(directory.length()).split("/", -1)[0])
                    .filter(name -> name.compareTo(startAfter) > 0)
                    .distinct()
                    .toList();
        }

        @Override
        public void delete(String name) throws IOException {
            maybeFail();
            files.remove(name);
            maybeFail();
        }

        @Override
        public void close() {}
    }
}
