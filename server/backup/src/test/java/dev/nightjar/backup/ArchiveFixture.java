/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.proto.v1.BackupStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.assertj.core.api.AbstractThrowableAssert;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** An archive in a directory, a member to back up, and a clock that only commands and the test advance. */
@SuppressWarnings("NullAway.Init") // set before each test
abstract class ArchiveFixture implements Restore.Listener {
    static final int PART_BYTES = 4096;
    static final Duration BASE_INTERVAL = Duration.ofHours(1);
    static final Duration RETENTION = Duration.ofHours(10);

    @TempDir
    Path directory;

    final AtomicLong clock =
            new AtomicLong(Instant.parse("2027-01-01T00:00:00Z").toEpochMilli());
    final List<String> warnings = new ArrayList<>();
    Path root;
    TestMember member;

    /** Only uploaders use it. */
    FaultyStore faults;

    @Nullable
    Path keyFile;

    List<String> oldKeyFiles = List.of();
    BackupConfig.Restore restoreMode = BackupConfig.Restore.NEVER;
    private UploadPolicy.Limits limits = UploadPolicy.Limits.DEFAULT;

    /** Unless a test shortens it, only a flush checks the archive. */
    Duration checkInterval = Duration.ofHours(1);

    private final AtomicLong passedNanos = new AtomicLong();

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private ArchiveUrl url;

    @BeforeEach
    final void createArchive() throws IOException {
        root = directory.resolve("archive");
        url = ArchiveUrl.parse(root.toUri().toString());
        faults = new FaultyStore(ObjectStore.of(url));
        member = newMember("member");
    }

    @AfterEach
    final void closeResources() throws Exception {
        faults.heal();
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    final <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    final TestMember newMember(String name) throws IOException {
        return closeLater(new TestMember(directory.resolve(name), clock));
    }

    /** Encrypts with a key that is derived from a word, unless that is empty or {@link Archive#NO_KEY}. */
    final void useKey(String secret) throws IOException {
        keyFile = secret.isEmpty()
                ? null
                : secret.equals(Archive.NO_KEY)
                        ? Path.of(secret)
                        : Files.writeString(directory.resolve(secret + ".key"), secret.repeat(32) + "\n");
    }

    final void setLimits(Duration handover, long chainBytes, int chainDeltas) {
        limits = new UploadPolicy.Limits(handover, checkInterval, chainBytes, chainDeltas);
    }

    final void advanceClock(Duration duration) {
        clock.addAndGet(duration.toMillis());
    }

    /** Lets time pass, which unlike a step of the wall clock also counts for the retention. */
    final void pass(Duration duration) {
        advanceClock(duration);
        passedNanos.addAndGet(duration.toNanos());
    }

    /** Runs an uploader for some time, after which it lists the archive. */
    final void backUpAfter(Duration duration, TestMember source) throws IOException {
        try (Uploader uploader = start(source)) {
            pass(duration);
            inspect(uploader);
            awaitBackup(uploader, source);
        }
    }

    final RestoreTarget at(long millis) {
        return RestoreTarget.ofTime(Instant.ofEpochMilli(millis), Instant.ofEpochMilli(clock.get()));
    }

    static void await(ThrowingRunnable assertion) {
        Awaitility.await()
                .atMost(Duration.ofSeconds(30))
                .pollInSameThread()
                .pollInterval(Duration.ofMillis(2))
                .untilAsserted(assertion);
    }

    // ---- Uploads

    /** Returns an uploader that is not active yet. */
    final Uploader newUploader(TestMember source, Duration interval) throws IOException {
        var config = new BackupConfig(
                url, keyFile, oldKeyFiles, interval, BASE_INTERVAL, RETENTION, Duration.ZERO, restoreMode, "", null);
        Uploader uploader = new Uploader(
                config,
                new Archive(url, faults, keyFile, oldKeyFiles),
                new Uploader.Source(
                        source.store(),
                        source.registries(),
                        clock::get,
                        () -> System.nanoTime() + passedNanos.get(),
                        PART_BYTES),
                new UploadPolicy.Limits(limits.handover(), checkInterval, limits.chainBytes(), limits.chainDeltas()));
        uploader.startThreads();
        return closeLater(uploader);
    }

    final Uploader newUploader(TestMember source) throws IOException {
        return newUploader(source, Duration.ofMillis(5));
    }

    /** Returns an active uploader that has caught up, deleted what has expired, and uploaded a base if one is due. */
    final Uploader start(TestMember source) throws IOException {
        Uploader uploader = catchUp(source);
        awaitMaintenance(uploader);
        awaitBackup(uploader, source);
        return uploader;
    }

    /** Returns an active uploader that has caught up, but may still be listing, deleting or uploading a base. */
    final Uploader catchUp(TestMember source) throws IOException {
        Uploader uploader = newUploader(source);
        uploader.activate();
        awaitBackup(uploader, source);
        return uploader;
    }

    static void awaitMaintenance(Uploader uploader) {
        await(() -> assertThat(uploader.isMaintaining()).isFalse());
    }

    static void awaitBackup(Uploader uploader, TestMember source) {
        await(() -> {
            BackupStatus status = uploader.status();
            assertThat(status.getCheckedIndex())
                    .as("%s", status)
                    .isGreaterThanOrEqualTo(source.store().appliedIndex());
            assertThat(status.getLagMs()).as("%s", status).isZero();
        });
    }

    /** Uploads what has changed (one delta, unless that is large) and a base if one is due, and deletes old files. */
    final void backUp(TestMember source) throws IOException {
        start(source).close();
    }

    /** Makes an active uploader list the archive again, and waits for what follows from that. */
    final void inspect(Uploader uploader) {
        uploader.deactivate();
        uploader.activate();
        awaitMaintenance(uploader);
    }

    /** Puts a value and backs it up. Returns the revision. */
    final long putAndBackUp(TestMember source, String value) throws IOException {
        long revision = source.put("key", value);
        backUp(source);
        return revision;
    }

    /** Adds a delta, and then a base at the same revision when one is due. Returns that base. */
    final Catalog.Entry addBase(TestMember source) throws IOException {
        putAndBackUp(source, "before a base");
        advanceClock(BASE_INTERVAL);
        Predicate<Catalog.Entry> isNew =
                base -> base.isComplete() && base.upload().millis() == clock.get();
        backUp(source);
        return bases().stream().filter(isNew).findFirst().orElseThrow();
    }

    // ---- Files

    final Archive archive() throws IOException {
        return Archive.open(url, keyFile, oldKeyFiles);
    }

    final Catalog catalog() throws IOException {
        return Catalog.list(archive());
    }

    final List<Catalog.Entry> bases() throws IOException {
        return catalog().entries().stream()
                .filter(entry -> entry.upload().isBase())
                .toList();
    }

    final List<Catalog.Entry> deltas() throws IOException {
        return catalog().entries().stream()
                .filter(entry -> !entry.upload().isBase())
                .toList();
    }

    /** Returns the first file of an upload. */
    final Path file(Catalog.Entry entry) {
        return root.resolve(entry.part(0).name());
    }

    /** Leaves out the records of the cluster, and the marker of an encrypted archive. */
    final List<Path> files() throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            return paths.filter(path -> Files.isRegularFile(path)
                            && !path.toString().endsWith(".cluster")
                            && !path.endsWith("encrypted"))
                    .sorted()
                    .toList();
        }
    }

    // ---- Restores

    final Restore restore(RestoreTarget target) throws IOException {
        return new Restore(archive(), catalog().select(null), target, this);
    }

    final long nextRevision(long nowMillis) throws IOException {
        return catalog().revisionBump().next(nowMillis);
    }

    /** Returns a member that has restored itself at start. */
    final TestMember resume(String name) throws IOException {
        long revision = nextRevision(clock.addAndGet(10));
        return closeLater(restore(RestoreTarget.LATEST)
                .resume(
                        revision,
                        revision,
                        clock.get(),
                        source -> TestMember.restore(directory.resolve(name), clock, source, revision))
                .written());
    }

    /** Restores a target with its revision and history. The caller closes the result. */
    final ScratchStore run(Restore restore) throws IOException {
        return restore.run(0, source -> ScratchStore.restore(directory, source, 0))
                .written();
    }

    final void assertRestores(RestoreTarget target) throws IOException {
        assertRestores(member, catalog().select(null), target);
    }

    final void assertRestores(TestMember source, Branch branch, RestoreTarget target) throws IOException {
        try (ScratchStore restored = run(new Restore(archive(), branch, target, this))) {
            StoreReader store = restored.store();
            assertThat(TestMember.state(store, restored.registries()))
                    .as("%s", target)
                    .isEqualTo(source.expected(target).state());
            long from = Math.max(1, store.compactedRevision()) + 1;
            assertThat(TestMember.history(store, from))
                    .as("%s", target)
                    .isEqualTo(source.expectedHistory(from, store.publishedRevision()));
        }
    }

    /** Checks each revision from the given one on, and the latest point, also against the uploader's hash. */
    final void assertRestoresFrom(long revision) throws IOException {
        Branch branch = catalog().select(null);
        for (long next = revision; next <= member.revision(); next++) {
            assertRestores(member, branch, RestoreTarget.ofRevision(next));
        }
        assertRestores(member, branch, RestoreTarget.LATEST);
        assertThat(restore(RestoreTarget.LATEST).verify(directory).written().hash())
                .isNotNull();
    }

    final AbstractThrowableAssert<?, ?> assertRestoreFails(RestoreTarget target) {
        return assertThatThrownBy(() -> run(restore(target)).close()).isInstanceOf(IOException.class);
    }

    /** Checks that a restore fails and names the last good point, and that this point can be restored. */
    final void assertLastGoodPoint(RestoreTarget target, long revision) throws IOException {
        assertRestoreFails(target)
                .hasMessageContaining("the last good point is revision " + revision + " ")
                .hasMessageContaining("--at=" + revision + " ");
        assertRestores(RestoreTarget.ofRevision(revision));
    }

    @Override
    public final void onStart(Branch.Chain chain) {}

    @Override
    public final void onRead(long bytes) {}

    @Override
    public final void onWarning(String message) {
        warnings.add(message);
    }
}
