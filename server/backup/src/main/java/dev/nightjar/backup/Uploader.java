/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Branch.Chain;
import dev.nightjar.backup.Catalog.Entry;
import dev.nightjar.backup.Upload.Part;
import dev.nightjar.backup.UploadPolicy.Decision;
import dev.nightjar.backup.UploadPolicy.Listing;
import dev.nightjar.backup.UploadState.Check;
import dev.nightjar.backup.UploadState.Position;
import dev.nightjar.backup.UploadState.Snapshot;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.formats.snapshot.BaseRecords;
import dev.nightjar.formats.snapshot.ChangeRecords;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.proto.v1.BackupStatus;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.cluster.Timeline;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps an archive up to date with a member's store while it is {@linkplain #activate active}. Only committed state is
 * read and no file is overwritten, so any number of members may be active, however stale they are. Thread-safe.
 *
 * <p>One thread uploads deltas from the store's {@link Backlog}. Another lists the archive after some of those uploads,
 * uploads a base if the newest chain is broken, old or long, and deletes expired files. A third checks regularly, and at
 * the end of a flush, that the files of the newest chain still exist. No request of one thread holds up another.
 *
 * <p>{@link UploadState} owns what they share, and {@link UploadPolicy} decides. This class reads the clocks and makes the
 * requests.
 */
public final class Uploader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Uploader.class);

    /** How often the age of the oldest change is updated. */
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final Duration MAX_RETRY_DELAY = Duration.ofSeconds(5);

    /** A base is given up after failing for this long, so that expired files can make space. */
    private static final long BASE_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** How long a flush that has nothing left to upload waits for its check, so that an outage hardly delays a restart. */
    private static final long LAST_CHECK_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final Duration JOIN_TIMEOUT = Duration.ofMillis(500);

    /** With 1,000 names on a page, listing adds about a fifth to the requests of a large archive. */
    private static final int FILES_PER_DELTA_BETWEEN_LISTINGS = 100;

    /** A store of this size is hashed in milliseconds, so that each delta can carry its hash. */
    private static final long MAX_HASHED_BYTES = 8 << 20;

    private final BackupConfig config;
    private final Archive archive;
    private final Source source;
    private final UploadPolicy policy;
    private final StoreReader store;
    private final UploadState state;
    private final Expiry expiry;
    private final Worker deltas;
    private final Worker bases;
    private final Worker checks;
    private final List<Worker> workers;
    private final SecureRandom random = new SecureRandom();
    private final AtomicLong uploadedBytes = new AtomicLong();

    /** The base in progress. */
    private volatile @Nullable BaseRecords base;

    // Confined to the delta thread.
    private long nextDeltaNanos;

    /** A base of release 0.3.0, which has no digest to prove its chain. Confined to the base thread. */
    private @Nullable Upload unprovenBase;

    /**
     * The member whose state is backed up.
     *
     * @param clock the time that a new revision would get, in milliseconds since the Unix epoch
     * @param nanoTime a monotonic clock
     * @param partBytes the size of a file; the uploader holds up to six in memory
     */
    public record Source(
            StoreReader store, Registries registries, LongSupplier clock, LongSupplier nanoTime, int partBytes) {}

    /** Starts to retain the backlog, and takes ownership of the archive. */
    public Uploader(BackupConfig config, Archive archive, Source source) {
        this(config, archive, source, UploadPolicy.Limits.DEFAULT);
        startThreads();
    }

    /** Until {@link #startThreads}, the caller may run {@link #uploadChanges}, {@link #maintain} and {@link #check}. */
    Uploader(BackupConfig config, Archive archive, Source source, UploadPolicy.Limits limits) {
        policy = new UploadPolicy(config, limits, archive.keyId());
        this.config = config;
        this.archive = archive;
        this.source = source;
        store = source.store;
        state = new UploadState(now(), nanoTime());
        expiry = new Expiry(archive);
        Duration retryDelay = Collections.min(List.of(config.interval(), MAX_RETRY_DELAY));
        deltas = new Worker("nightjar-backup-deltas", retryDelay, this::uploadChanges);
        bases = new Worker("nightjar-backup-bases", retryDelay, this::maintain);
        checks = new Worker("nightjar-backup-checks", retryDelay, this::check);
        workers = List.of(deltas, bases, checks);
        retainBacklog();
        nextDeltaNanos = nanoTime();
    }

    void startThreads() {
        workers.forEach(Worker::start);
    }

    private long now() {
        return source.clock.getAsLong();
    }

    private long nanoTime() {
        return source.nanoTime.getAsLong();
    }

    /** Returns a time that no revision exceeds, even if the clock has been set back. */
    private long uploadMillis() {
        return Math.max(now(), store.times().lastMillis());
    }

    // ---- Coordination

    /**
     * Lets deltas start before the first listing, which in a large archive can take longer than the shutdown timeout.
     *
     * @param upload the {@linkplain Restore#resumedAt end of the chain} from which this member has just been restored
     */
    public void continueAfter(Upload upload) {
        state.onRestored(upload);
    }

    /** Makes this member the uploader. Must be repeated while it remains so, which updates its rank. */
    public void activate() {
        long failingNanos =
                workers.stream().mapToLong(Worker::failingNanos).max().orElseThrow();
        if (state.activate(failingNanos, policy.limits().handover().toNanos(), nanoTime())) {
            LOG.atInfo().addKeyValue("backup-url", config.url().toString()).log("this member uploads the backup");
            bases.wake();
            deltas.wake();
        }
    }

    /** Leaves the backup to another member. A base in progress is finished, and so is a flush. */
    public synchronized void deactivate() {
        state.deactivate();
    }

    /** Takes over the progress of the active member, unless this one is active too. */
    public void follow(BackupStatus uploader) {
        state.follow(uploader, now());
    }

    /** Returns the status, with a rank that grows while this member fails. */
    public BackupStatus status() {
        BackupStatus.Builder status = state.status(now()).setUrl(config.url().toString());
        return status.setError(firstError(Stream.of(error(), status.getError(), expiry.error())))
                .build();
    }

    private String error() {
        return firstError(workers.stream().map(Worker::error));
    }

    private static String firstError(Stream<String> errors) {
        return errors.filter(error -> !error.isEmpty()).findFirst().orElse("");
    }

    /** Returns whether a listing, a base or a deletion is due or in progress. */
    boolean isMaintaining() {
        return !bases.isIdle();
    }

    public long uploadedBytes() {
        return uploadedBytes.get();
    }

    public long failures() {
        return workers.stream().mapToLong(Worker::failures).sum() + expiry.failures();
    }

    // ---- Giving way

    private void retainBacklog() {
        Position position = state.position();
        store.backlog().retainAfter(position == null ? 0 : position.checkedIndex());
    }

    /** Returns the deleted files that are kept for changes that are not uploaded yet. */
    public Retention backlogRetention() {
        return new Retention(0, store.backlog().deletedBytes());
    }

    /** Frees those files, which leaves a gap in the archive. */
    public void dropBacklog() {
        store.backlog().retainAfter(store.appliedIndex());
    }

    /** Returns what the base in progress keeps from being reclaimed. */
    public Retention baseRetention() {
        BaseRecords records = base;
        return records == null ? Retention.NONE : records.retention();
    }

    /** Ends the base in progress, if there is one. Another is started later. */
    public void abandonBase() {
        BaseRecords records = base;
        if (records != null) {
            records.close();
        }
    }

    // ---- Deltas

    /** Returns when to run again, in nanoseconds from now. */
    long uploadChanges() throws IOException {
        long headIndex = store.appliedIndex();
        long startNanos = nanoTime();
        boolean due = state.isFlushing()
                || startNanos - nextDeltaNanos >= 0
                || store.backlog().deletedBytes() > 0;
        do {
            retainBacklog();
        } while (state.isActive() && step(headIndex, due, startNanos));
        Position position = state.position();
        if (state.isActive() && position != null) {
            recordCluster(position.history(), null);
        }
        long untilDue = nextDeltaNanos - nanoTime();
        return Math.min(
                POLL_NANOS, untilDue > 0 || !due ? untilDue : config.interval().toNanos());
    }

    /**
     * Looks at the changes after the position, and uploads the next delta if it is due.
     *
     * @return whether the position has advanced
     */
    private boolean step(long headIndex, boolean due, long startNanos) throws IOException {
        Position from = state.position();
        if (from == null) {
            return false;
        }
        boolean required = from.index() < state.requiredIndex();
        if (from.checkedIndex() > headIndex || (from.checkedIndex() == headIndex && !required)) {
            return false;
        }
        try (ChangeRecords changes =
                ChangeRecords.open(store, from.checkedIndex(), from.revision(), due ? source.partBytes / 2 : 1)) {
            if (changes == null || !changes.continues(from.digest())) {
                var _ = state.markPending(from, now(), true);
                bases.wake();
                throw new IOException((changes == null
                                ? "this member no longer has the changes after revision "
                                : "the archive differs from the history of this member at revision ")
                        + from.revision());
            }
            ChangeRecords.Range range = changes.range();
            if (range.isEmpty() && !required) {
                state.advance(new Position(
                        from.history(),
                        from.index(),
                        from.revision(),
                        range.end().appliedIndex(),
                        from.digest()));
                return true;
            }
            // A change has a time in the future if the clock has been set back.
            long pendingMillis =
                    state.markPending(from, range.isEmpty() ? now() : Math.min(range.firstMillis(), now()), false);
            if (due) {
                uploadDelta(from, changes, pendingMillis);
                nextDeltaNanos = startNanos + config.interval().toNanos();
            }
            return due;
        }
    }

    private void uploadDelta(Position from, ChangeRecords changes, long pendingMillis) throws IOException {
        if (state.isListingOld(nanoTime())) {
            bases.wake(); // also if this upload fails, because expired files may have filled the archive
        }
        ChangeRecords.Range range = changes.range();
        FrameInfo end = range.end();
        Lineage lineage = lineage(from.history()).upTo(end.appliedIndex());
        Upload upload = new Upload(
                from.history(),
                lineage.epoch(),
                false,
                from.index(),
                end.appliedIndex(),
                end.revision(),
                range.isEmpty() ? uploadMillis() : UploadPolicy.timeOfDelta(range, pendingMillis),
                archive.keyId(),
                random.nextInt());
        KvHash hash = store.sizeBytes() <= MAX_HASHED_BYTES ? hash(end.revision(), deltas::isStopped) : null;
        AtomicLong bytes = new AtomicLong();
        archive.write(
                upload,
                new Archive.Header(end.compactedRevision(), lineage.epochs()),
                new Archive.Body(new Archive.Digests(changes.startDigest(), end.digest(), hash), changes),
                source.partBytes,
                (name, content) -> {
                    put(name, content, deltas);
                    bytes.addAndGet(content.length);
                });
        try {
            recordCluster(from.history(), upload);
        } finally {
            if (!range.isEmpty() && state.spend(bytes.get())) {
                bases.wake();
            }
            state.advance(Position.at(from.history(), end)); // last, so that a flush waits for the record
        }
    }

    /** @param uploaded the upload that has just been finished, if there is one */
    private void recordCluster(long history, @Nullable Upload uploaded) throws IOException {
        ArchiveClock before = state.clock();
        if (before == null) {
            return;
        }
        FrameInfo head = store.published();
        byte[] voters = ClusterRecord.encode(source.registries.members().all());
        ClusterRecord last = before.last();
        ClusterRecord record = new ClusterRecord(
                history,
                lineage(history).upTo(head.appliedIndex()).epoch(),
                head.appliedIndex(),
                head.appliedTerm(),
                random.nextInt() | 1,
                last == null ? 0 : last.id(),
                before.elapsedMillis(nanoTime()),
                ClusterRecord.checksum(voters));
        long activeMillis = TimeUnit.NANOSECONDS.toMillis(state.activeNanos(nanoTime()));
        if (policy.isRecordDue(last, record, uploaded, activeMillis)) {
            archive.storeForChange().put(record.name(), voters);
            uploadedBytes.addAndGet(voters.length);
            state.onRecorded(record, nanoTime());
        }
    }

    private void put(String name, byte[] content, Worker worker) throws IOException {
        archive.put(name, content);
        uploadedBytes.addAndGet(content.length);
        worker.onSuccess();
    }

    /** Returns null if the revision has just been compacted. */
    private @Nullable KvHash hash(long revision, BooleanSupplier canceled) {
        try {
            return store.computeHash(revision, canceled);
        } catch (RevisionCompactedException _) {
            return null;
        }
    }

    /** Returns the lineage of everything that has been published. */
    private Lineage lineage(long history) throws IOException {
        List<Timeline.Start> epochs = source.registries.epochs().timeline().starts();
        if (!store.times().isStarted() || epochs.isEmpty() || epochs.getLast().id() == Timeline.UNKNOWN) {
            throw new IOException("the backup starts when a leader has committed its first entry");
        }
        return new Lineage(history, epochs);
    }

    // ---- Bases and retention

    long maintain() throws IOException {
        boolean again = true;
        while (again && state.isActive() && !bases.isStopped()) {
            again = inspect();
        }
        return Long.MAX_VALUE;
    }

    /**
     * Lists the archive twice, first for its bases and then for the deltas of the newest chain, so that memory does not
     * depend on the retention.
     *
     * @return whether another round is needed, as after a base
     */
    private boolean inspect() throws IOException {
        Snapshot before = state.snapshot();
        Position position = before.position();
        Catalog catalog = list(part -> part.upload().isBase());
        archive.guardEncryption(catalog.entries());
        Lineage lineage =
                lineage(position == null ? UploadPolicy.findHistory(catalog, lineage(0)) : position.history());
        List<ClusterRecord> records = catalog.records(lineage);
        long expiredIndex =
                state.onRecords(before, records, nanoTime()).indexOfAge(records, config.retention(), nanoTime());
        Predicate<Part> isExpired = expiry.select(
                catalog, lineage, expiredIndex, now() - config.retention().toMillis());
        List<String> expired = new ArrayList<>();
        Listing listing = listChain(catalog, lineage, part -> {
            if (expired.size() < Expiry.MAX_DELETIONS && isExpired.test(part)) {
                expired.add(part.name());
            }
        });
        records.stream()
                .filter(record -> record.index() < expiredIndex)
                .limit(Expiry.MAX_DELETIONS - expired.size())
                .forEach(record -> expired.add(record.name()));

        Decision decision = onListed(before, listing, lineage.history());
        deltas.wake();
        if (decision == Decision.WAIT) {
            throw new IOException("this member has not yet applied all changes that the previous uploader backed up");
        }
        bases.onSuccess();
        boolean again = expiry.delete(expired, () -> !state.isComplete(), bases::isStopped);
        if (decision != Decision.CONTINUE) {
            uploadBase(lineage.history());
            return true;
        }
        // An upload has no cluster record if it preceded the first listing, or if its member was killed right after it.
        Upload end = Objects.requireNonNull(listing.chain()).end();
        recordCluster(lineage.history(), records.isEmpty() || records.getLast().index() < end.to() ? end : null);
        return again;
    }

    /** Brings the state up to date with a listing. */
    private Decision onListed(Snapshot before, Listing listing, long history) {
        Chain chain = listing.chain();
        if (chain != null && before.clock() == null && isUnproven(chain.base())) {
            unprovenBase = chain.base().upload();
        }
        state.setBudget(
                1 + listing.files() / FILES_PER_DELTA_BETWEEN_LISTINGS,
                chain == null ? 0 : policy.remainingBytes(chain),
                nanoTime());
        Position position = before.position();
        long claimedIndex = position == null ? 0 : position.index();
        if (position == null) {
            FrameInfo head = store.published();
            var start = UploadPolicy.findStart(listing, hasChangesAfter(listing.lastDelta()), head.appliedIndex());
            state.require(start.requiredIndex());
            state.advance(start.after() == null ? Position.at(history, head) : positionAfter(start.after()));
        } else if (before.atGap()) {
            claimedIndex = passGap(position, chain);
        }
        boolean proven = chain == null || !chain.base().upload().equals(unprovenBase);
        Decision decision = policy.decide(chain, claimedIndex, proven, store.appliedIndex(), uploadMillis());
        if (chain != null && (decision == Decision.CONTINUE || decision == Decision.REPLACE)) {
            state.onUnbroken(before, chain.base().upload(), chain.end());
        } else {
            state.onBroken(before, chain == null ? 0 : chain.end().revision(), now());
        }
        return decision;
    }

    /**
     * Continues at the published state, unless another member has uploaded the changes that this one lacks. Returns the
     * index that the chain must reach.
     */
    private long passGap(Position gap, @Nullable Chain chain) {
        if (chain != null) {
            state.advance(positionAfter(chain.last().lastPart()));
        }
        FrameInfo head = store.published();
        if (!state.skip(gap, Position.at(gap.history(), head), now())) {
            return gap.index();
        }
        LOG.atWarn()
                .addKeyValue("after-revision", gap.revision())
                .addKeyValue("revision", head.revision())
                .log("the changes since the last upload cannot be uploaded incrementally; the backup continues"
                        + " with a new base backup");
        return Math.max(gap.index(), head.appliedIndex());
    }

    private Position positionAfter(Part last) {
        return Position.after(last.upload(), readDigest(last).orElse(HistoryDigest.NONE));
    }

    /** A file that cannot be read must not hold up the backup. A restore still checks its link to the next delta. */
    private OptionalInt readDigest(Part part) {
        try {
            return archive.canRead(part.upload())
                    ? OptionalInt.of(
                            archive.decrypt(archive.read(part)).digests().to())
                    : OptionalInt.empty();
        } catch (IOException e) {
            LOG.atWarn()
                    .addKeyValue("error", FileErrors.describe(e))
                    .log("cannot compare the backup with the history of this member");
            return OptionalInt.empty();
        }
    }

    private boolean isUnproven(Entry base) {
        return store.published().digest() != HistoryDigest.NONE
                && readDigest(base.lastPart()).equals(OptionalInt.of(HistoryDigest.NONE));
    }

    private boolean hasChangesAfter(@Nullable Part last) {
        if (last == null || last.upload().to() >= store.appliedIndex()) {
            return false;
        }
        try (ChangeRecords changes =
                ChangeRecords.open(store, last.upload().to(), last.upload().revision(), 1)) {
            return changes != null;
        }
    }

    private Catalog list(Predicate<Part> filter) throws IOException {
        try {
            return Catalog.list(archive, filter);
        } catch (NoSuchFileException _) {
            return Catalog.empty(archive); // the first upload creates a directory, or reports a missing bucket
        }
    }

    /** Lists the chain of the newest base, and passes every file to the visitor. */
    private Listing listChain(Catalog allBases, Lineage lineage, Consumer<Part> visitor) throws IOException {
        Entry base = policy.findBase(allBases, lineage, expiry::isUsable, store.appliedIndex());
        AtomicReference<@Nullable Part> lastDelta = new AtomicReference<>();
        AtomicLong files = new AtomicLong();
        Catalog catalog = list(part -> {
            visitor.accept(part);
            files.incrementAndGet();
            Upload upload = part.upload();
            Part last = lastDelta.get();
            if (part.isLast()
                    && (!upload.isBase() || upload.keyId() != archive.keyId())
                    && lineage.contains(upload)
                    && (last == null || last.upload().to() < upload.to())) {
                lastDelta.set(part);
            }
            return base != null
                    && !upload.isBase()
                    && upload.to() > base.upload().to();
        });
        Chain chain = base == null ? null : policy.chain(base, lineage, catalog.entries());
        boolean overtaken = allBases.entries().stream()
                .map(Entry::upload)
                .anyMatch(other -> other.history() == lineage.history()
                        && !lineage.contains(other)
                        && (chain == null || other.to() > chain.end().to()));
        return new Listing(chain, lastDelta.get(), overtaken, files.get());
    }

    private void uploadBase(long history) throws IOException {
        long startNanos = nanoTime();
        try (BaseRecords records = BaseRecords.take(store, source.registries)) {
            base = records;
            FrameInfo end = records.position();
            Lineage lineage = lineage(history).upTo(end.appliedIndex());
            Upload upload = new Upload(
                    history,
                    lineage.epoch(),
                    true,
                    end.appliedIndex(),
                    end.appliedIndex(),
                    end.revision(),
                    uploadMillis(),
                    archive.keyId(),
                    random.nextInt());
            KvHash hash = hash(end.revision(), () -> records.isClosed() || bases.isStopped());
            try {
                archive.write(
                        upload,
                        new Archive.Header(end.compactedRevision(), lineage.epochs()),
                        new Archive.Body(new Archive.Digests(end.digest(), end.digest(), hash), records),
                        source.partBytes,
                        (name, content) -> putBasePart(records, name, content));
            } catch (IOException | RuntimeException e) {
                expiry.abandon(upload);
                throw e;
            }
            state.require(end.appliedIndex());
            LOG.atInfo()
                    .addKeyValue("revision", end.revision())
                    .addKeyValue("history", "%016x".formatted(history))
                    .addKeyValue("took", Duration.ofNanos(nanoTime() - startNanos))
                    .log("uploaded a base backup");
            recordCluster(history, upload);
        } finally {
            base = null;
        }
    }

    /** Repeats a part that fails, so that the earlier ones are not lost. */
    private void putBasePart(BaseRecords records, String name, byte[] content) throws IOException {
        while (true) {
            try {
                put(name, content, bases);
                return;
            } catch (IOException e) {
                if (!state.isActive() || records.isClosed() || bases.failingNanos() > BASE_TIMEOUT_NANOS) {
                    throw e;
                }
                bases.backOff(e);
            }
        }
    }

    // ---- Checks

    /** Only a listing decides what to do about a loss. Returns when to run again, in nanoseconds from now. */
    long check() throws IOException {
        Check check = state.beginCheck();
        if (check != null) {
            Lineage lineage = lineage(check.position().history());
            boolean passed;
            try {
                passed = policy.passes(
                        check,
                        lineage,
                        Catalog.listFrom(archive, lineage, check.fromIndex()).entries());
            } catch (NoSuchFileException _) {
                passed = false; // the bucket is gone
            }
            state.onChecked(check, passed, now());
            if (!passed) {
                bases.wake();
                throw new IOException(UploadState.LOST);
            }
        }
        return policy.limits().checkInterval().toNanos();
    }

    // ---- Shutdown

    /** Like {@link #activate}, but a concurrent {@link #deactivate} cannot undo it. */
    public synchronized void activateForFlush() {
        activate();
        var _ = state.beginFlush();
    }

    /**
     * Retries until everything is backed up, and a new check has found it in the archive. A member that fails at this
     * accepts the report of another active member instead. If all changes were uploaded before the flush and the archive
     * does not respond, the earlier checks stand. Does nothing unless active.
     *
     * @return false if changes may be missing from the archive after the timeout
     */
    public boolean flush(Duration timeout) {
        if (!state.beginFlush()) {
            return true;
        }
        FrameInfo last = store.published();
        long earlierChecks = state.checks();
        long earlierBytes = uploadedBytes();
        long startNanos = System.nanoTime();
        archive.store().hurry();
        workers.forEach(Worker::hurry);
        while (!state.isConfirmed(last.appliedIndex(), earlierChecks)) {
            long elapsedNanos = System.nanoTime() - startNanos;
            boolean timedOut = elapsedNanos >= timeout.toNanos();
            if ((timedOut || !error().isEmpty()) && state.isBackedUpByPeer(last)) {
                return true;
            } else if ((timedOut || elapsedNanos >= LAST_CHECK_NANOS)
                    && state.isBackedUp(last.appliedIndex())
                    && uploadedBytes() == earlierBytes) {
                LOG.atWarn()
                        .addKeyValue("error", error())
                        .log("all changes were uploaded, but the archive cannot be checked once more");
                return true;
            } else if (timedOut) {
                logRemaining(state.isBackedUp(last.appliedIndex()));
                return false;
            }
            (state.isBackedUp(last.appliedIndex()) ? checks : deltas).wake();
            deltas.pause(TimeUnit.MILLISECONDS.toNanos(10));
        }
        return true;
    }

    private void logRemaining(boolean uploaded) {
        long backedUp = status().getRevision();
        long revision = store.publishedRevision();
        String missing = uploaded
                ? "unknown: all changes were uploaded, but the archive cannot be checked"
                : backedUp == 0
                        ? "possibly all revisions: no complete backup is known"
                        : backedUp < revision
                                ? "revisions " + (backedUp + 1) + " to " + revision
                                : "changes of leases, users or roles after revision " + revision;
        LOG.atError()
                .addKeyValue("missing", missing)
                .addKeyValue("backup-revision", backedUp)
                .addKeyValue("revision", revision)
                .addKeyValue("error", error().isEmpty() ? "--backup-shutdown-timeout has passed" : error())
                .log("stopping before all changes are backed up");
    }

    /** Stops uploading. Must be called before the store is closed. */
    @Override
    public void close() {
        state.close();
        workers.forEach(Worker::stop);
        abandonBase();
        archive.close(); // first, which ends the requests to a bucket
        long deadlineNanos = System.nanoTime() + JOIN_TIMEOUT.toNanos();
        try {
            for (Worker worker : workers) {
                worker.join(Duration.ofNanos(deadlineNanos - System.nanoTime()));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
