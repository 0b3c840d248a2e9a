/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.Archive;
import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.backup.ArchiveObserver;
import dev.nightjar.base.TaskRunner;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.state.cluster.History;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares a member's history with its archive, as {@link HistoryPolicy} decides. Thread-safe; rounds run one at a time,
 * and hold this object's lock during their requests.
 *
 * <p>Until one comparison has succeeded, the member must not upload, and a branch that it has missed stops it. From then
 * on such a branch is the work of a later cluster. The uploading member reports it as a fork, and records in the archive
 * that this cluster has outlived it.
 *
 * <p>An archive that was empty at the start may not have been complete, so a missed branch of the member's own history
 * stops it whenever it appears. A directory may also have been a mount point without its file system. If another one
 * takes its place, the member compares again before it changes anything there.
 */
public final class ArchiveComparison {
    private static final Logger LOG = LoggerFactory.getLogger(ArchiveComparison.class);

    /** How long a start or a stop waits for an archive that sends nothing. Covers the first request of a cold JVM. */
    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(5);

    private static final long POLL_MILLIS = 250;
    private static final long MAX_RETRY_MILLIS = 2000;

    /** One server may still run while another replaces it, so the interval between rounds starts short. */
    private static final long MAX_INTERVAL_MILLIS = 30_000;

    /** What the comparison needs to know about the cluster. */
    public interface Cluster {
        /** Returns whether this member uploads the backup, and has a leader. */
        boolean isUploading();

        /** Returns whether another member has compared their history with the archive. Blocks for up to seconds. */
        boolean hasComparedPeer();
    }

    private final BackupConfig config;
    private final HistoryPolicy policy;
    private final ArchiveObserver observer;
    private final Supplier<History> history;
    private final TaskRunner tasks;
    private final Consumer<Outdated> stop;
    private final WaitLog failureLog = new WaitLog("cannot compare the history of this member with the backup");
    private final AtomicLong failures = new AtomicLong();

    /** Completes with whether this member continues the archive. */
    private final CompletableFuture<Boolean> result = new CompletableFuture<>();

    private volatile History began = History.EMPTY;
    private volatile boolean wasEmpty;
    private volatile long highestRevision;

    /** See {@link ArchiveObserver#identity}. */
    private volatile @Nullable Object comparedIdentity;

    private volatile String failure = "the archive has not responded";
    private volatile String fork = "";
    private volatile boolean closed;

    /** @param history returns the member's current history */
    public ArchiveComparison(
            BackupConfig config,
            HistoryPolicy policy,
            ArchiveObserver observer,
            Supplier<History> history,
            TaskRunner tasks,
            Consumer<Outdated> stop) {
        this.config = config;
        this.policy = policy;
        this.observer = observer;
        this.history = history;
        this.tasks = tasks;
        this.stop = stop;
    }

    /**
     * Starts the rounds. Call it once.
     *
     * @param onWait receives the reason while a store without keys waits for the archive
     * @return completes when the member may serve, or has been stopped
     */
    public CompletableFuture<Void> start(History began, Cluster cluster, Consumer<String> onWait) {
        this.began = began;
        long startNanos = System.nanoTime();
        tasks.execute(() -> repeat(cluster, startNanos));
        CompletableFuture<Void> ready = result.thenAccept(_ -> {});
        // An outage must not stop a store that has data. But an empty one may be what is left of a lost volume.
        boolean mayServeFirst = began.revision() > 1 || policy.mayStartAnother();
        awaitProgress(ready, startNanos, mayServeFirst, onWait);
        return ready;
    }

    private void awaitProgress(
            CompletableFuture<Void> ready, long startNanos, boolean mayServeFirst, Consumer<String> onWait) {
        WaitLog waitLog = new WaitLog("this member has no keys, and waits for the backup");
        tasks.execute(() -> {
            while (!awaitQuietly(ready, Duration.ofMillis(POLL_MILLIS)) && !closed) {
                // A listing that fails halfway would otherwise count as progress at each attempt.
                boolean hasFailed = failures.get() > 0 && System.nanoTime() - startNanos >= STALL_TIMEOUT.toNanos();
                if (!hasFailed && !isStalled(startNanos)) {
                    continue;
                }
                if (mayServeFirst) {
                    LOG.atWarn()
                            .addKeyValue("error", failure)
                            .log("serving before the history has been compared with the backup");
                    ready.complete(null);
                } else {
                    String reason = error() + ". To start empty anyway, set --backup-restore=never";
                    waitLog.report(reason);
                    onWait.accept(reason);
                }
            }
        });
    }

    private boolean awaitQuietly(CompletableFuture<?> future, Duration timeout) {
        return tasks.orTimeout(future.copy(), timeout)
                .handle((_, error) -> error == null)
                .join();
    }

    private void repeat(Cluster cluster, long startNanos) {
        if (closed || tasks.isClosed()) {
            return;
        }
        run(cluster);
        long ageMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
        long delayMillis =
                Math.clamp(ageMillis / 4, POLL_MILLIS, result.isDone() ? MAX_INTERVAL_MILLIS : MAX_RETRY_MILLIS);
        tasks.executeAfter(delayMillis, () -> repeat(cluster, startNanos));
    }

    private synchronized void run(Cluster cluster) {
        try {
            if (!result.isDone()) {
                compare(cluster);
            } else if (isCompared() && (cluster.isUploading() || hadKeysUnseen() || isReplaced())) {
                findForks(cluster.isUploading());
            } else {
                fork = "";
            }
        } catch (IOException e) {
            onFailure(e);
        }
    }

    private void onFailure(IOException e) {
        failure = FileErrors.describe(e);
        failures.incrementAndGet();
        if (!closed) {
            failureLog.report(failure);
        }
    }

    private void compare(Cluster cluster) throws IOException {
        Object identity = observer.identity();
        ArchiveHistories archive = observer.read(began);
        comparedIdentity = identity;
        wasEmpty = observer.wasEmpty();
        highestRevision = archive.copies().stream()
                .mapToLong(copy -> copy.history().revision())
                .reduce(0, Math::max);
        List<Copy> missed = policy.findMissed(began, archive);
        if (missed.isEmpty() || cluster.hasComparedPeer()) {
            accept();
        } else if (!result.isDone()) {
            stop.accept(policy.toFinding(history.get(), missed.getLast()));
            result.complete(false);
        }
    }

    private boolean hadKeysUnseen() {
        return wasEmpty && began.revision() > 1;
    }

    private boolean isReplaced() throws IOException {
        return !Objects.equals(observer.identity(), comparedIdentity);
    }

    /** An {@link Archive.Guard}: compares again if the archive has been replaced. Blocks. */
    public void checkBeforeChange() throws IOException {
        if (isReplaced()) {
            var _ = compareAgain();
        }
    }

    /** Returns the archive's histories, or stops the member and throws if the first comparison could not see one. */
    private synchronized ArchiveHistories compareAgain() throws IOException {
        Object identity = observer.identity();
        boolean isReplaced = !Objects.equals(identity, comparedIdentity);
        ArchiveHistories archive = observer.read(history.get());
        for (Copy missed : policy.findMissed(began, archive)) {
            boolean isRelated = began.compareWith(missed.history()).isRelated();
            if (isRelated ? isReplaced || hadKeysUnseen() : isReplaced && wasEmpty) {
                Outdated finding = policy.toFinding(history.get(), missed);
                stop.accept(finding);
                throw new IOException(finding.finding());
            }
        }
        comparedIdentity = identity;
        return archive;
    }

    private void findForks(boolean isUploading) throws IOException {
        ArchiveHistories archive = compareAgain();
        History own = history.get(); // the listing may have an epoch that began meanwhile
        if (isUploading) {
            reportForks(own, archive);
        } else {
            fork = "";
        }
    }

    private void reportForks(History own, ArchiveHistories archive) throws IOException {
        List<Copy> forks = archive.findForks(own, config.restoresAtStart());
        boolean wasForked = isForked();
        fork = forks.isEmpty()
                ? ""
                : "another server has written " + forks.getLast().description() + " to the archive: "
                        + own.compareWith(forks.getLast().history()).describe("this cluster", "the other");
        if (isForked() && !wasForked) {
            LOG.atError()
                    .addKeyValue("backup-url", config.url().toString())
                    .addKeyValue("error", fork)
                    .log("the backup has forked, because another server also writes to the archive; if both have"
                            + " changes, a restore must select one history");
        } else if (wasForked && !isForked()) {
            LOG.info("the backup is no longer forked");
        }
        List<Copy> missed = archive.findMissed(own, false);
        for (Copy other : archive.findForks(own, true)) {
            if (missed.contains(other)) {
                observer.markOutlived(own, other);
            }
        }
    }

    /** Takes the comparison of another member for this one's. */
    public void accept() {
        result.complete(true);
    }

    /** Returns whether this member is known to continue the archive, so that it may upload. */
    public boolean isCompared() {
        return result.getNow(false);
    }

    /** Blocks until the first comparison has ended, for at most the timeout. Returns {@link #isCompared}. */
    public boolean awaitCompared(Duration timeout) {
        return awaitQuietly(result, timeout) && isCompared();
    }

    /**
     * Looks for forks once more, so that the next start knows which ones this cluster has outlived. The result completes
     * normally, at the latest after the timeout or when the archive has stalled.
     */
    public CompletableFuture<Void> checkOnceMore(Duration timeout) {
        long startNanos = System.nanoTime();
        CompletableFuture<Void> round = CompletableFuture.runAsync(this::findForksAtStop, tasks);
        Runnable await = () -> {
            while (!awaitQuietly(round, Duration.ofMillis(POLL_MILLIS))) {
                if (round.isDone() || isStalled(startNanos) || System.nanoTime() - startNanos >= timeout.toNanos()) {
                    LOG.warn("stopping without a last check of the backup for a fork");
                    return;
                }
            }
        };
        return CompletableFuture.runAsync(await, tasks);
    }

    private synchronized void findForksAtStop() {
        try {
            findForks(true);
        } catch (IOException e) {
            onFailure(e);
        }
    }

    private boolean isStalled(long startNanos) {
        long now = System.nanoTime();
        return Math.min(now - startNanos, now - observer.progressNanos()) >= STALL_TIMEOUT.toNanos();
    }

    /** Returns the highest revision that the first comparison has seen outside this member's history, or 0. */
    public long highestRevision() {
        return highestRevision;
    }

    public boolean isForked() {
        return !fork.isEmpty();
    }

    /** Says why this member does not upload, or describes a fork; otherwise empty. */
    public String error() {
        return isCompared() ? fork : "cannot compare the history of this member with the backup: " + failure;
    }

    public long failures() {
        return failures.get();
    }

    public void close() {
        closed = true;
    }
}
