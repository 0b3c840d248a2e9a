/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Branch.Chain;
import dev.nightjar.backup.Catalog.Entry;
import dev.nightjar.backup.Upload.Part;
import dev.nightjar.backup.UploadState.Check;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.formats.snapshot.ChangeRecords;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The decisions of an {@link Uploader}, as pure functions of what it has listed and what its member has applied. {@link
 * Expiry} decides which files to delete. Immutable.
 *
 * @param keyId the encryption key of new uploads
 */
record UploadPolicy(BackupConfig config, Limits limits, int keyId) {

    /** Clocks that differ by more than this are wrong, and not merely skewed or read at different moments. */
    static final long CLOCK_TOLERANCE_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /** A restore needs one request per delta, so a small base is replaced after fewer deltas than a large one. */
    private static final int MIN_CHAIN_DELTAS = 2000;

    private static final long BASE_BYTES_PER_DELTA = 8 << 10;

    /** Files outlive the retention by about one interval between records. */
    private static final int RECORDS_PER_RETENTION = 24;

    private static final long MIN_RECORD_INTERVAL_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /**
     * The limits of a chain bound the time of a restore.
     *
     * @param handover how long a member's uploads may fail before it lets another member take over
     * @param checkInterval between checks that the archive still holds the newest chain
     * @param chainBytes a chain ends when its deltas exceed both this size and its base
     * @param chainDeltas it also ends with this number of deltas, or with fewer if its base is small
     */
    record Limits(Duration handover, Duration checkInterval, long chainBytes, int chainDeltas) {
        static final Limits DEFAULT = new Limits(Duration.ofSeconds(15), Duration.ofSeconds(20), 128 << 20, 20_000);
    }

    /**
     * What a listing has found.
     *
     * @param chain the one that this member's deltas continue; null if there is no base for it
     * @param lastDelta the last delta or upload with another key, which a base may have overtaken
     * @param overtaken whether another branch of the history reaches further than the chain
     * @param files the number of files in the archive
     */
    record Listing(@Nullable Chain chain, @Nullable Part lastDelta, boolean overtaken, long files) {}

    /**
     * Where the first delta starts.
     *
     * @param after null to start at the member's current state
     * @param requiredIndex the index that it must reach, even if it is empty
     */
    record Start(@Nullable Part after, long requiredIndex) {}

    /** What follows a listing. */
    enum Decision {
        /** The chain reaches the position, and deltas continue it. */
        CONTINUE,
        /** The chain reaches the position, but a new base is due. */
        REPLACE,
        /** Only a new base makes the position restorable. */
        REPAIR,
        /** A base is needed, but this member's would end before the position. */
        WAIT
    }

    /**
     * Starts at the end of the chain, or earlier if that makes more points restorable.
     *
     * @param hasChanges whether the member still has the changes after the listing's last delta
     */
    static Start findStart(Listing listing, boolean hasChanges, long appliedIndex) {
        Chain chain = listing.chain;
        Part last = listing.lastDelta;
        long requiredIndex = listing.overtaken ? appliedIndex : 0;
        long endIndex = chain == null ? appliedIndex : chain.end().to();
        if (last != null && hasChanges && last.upload().to() < endIndex && endIndex <= appliedIndex) {
            return new Start(last, chain == null ? requiredIndex : Math.max(requiredIndex, endIndex));
        }
        return new Start(chain == null ? null : chain.last().lastPart(), requiredIndex);
    }

    /**
     * @param claimedIndex the index that the chain must reach
     * @param proven whether the base of the chain has a digest
     */
    Decision decide(@Nullable Chain chain, long claimedIndex, boolean proven, long appliedIndex, long nowMillis) {
        if (chain == null || chain.end().to() < claimedIndex) {
            return claimedIndex > appliedIndex ? Decision.WAIT : Decision.REPAIR;
        }
        // A member that has not yet applied the end of the chain leaves the replacement to the other members.
        return chain.end().to() <= appliedIndex && (!proven || isFull(chain, nowMillis))
                ? Decision.REPLACE
                : Decision.CONTINUE;
    }

    /**
     * Returns whether the archive passes a check.
     *
     * @param entries the uploads that end at the check's first index or later, sorted by their end
     */
    boolean passes(Check check, Lineage lineage, List<Entry> entries) {
        return entries.reversed().stream()
                .filter(entry -> entry.isComplete() && lineage.contains(entry.upload()))
                .filter(entry -> (entry.upload().isBase() && entry.upload().keyId() == keyId)
                        || (!check.needsBase() && entry.upload().to() == check.fromIndex()))
                .findFirst()
                .filter(start -> chain(start, lineage, entries).end().to() >= check.toIndex())
                .isPresent();
    }

    /** Returns the complete deltas with this member's key that follow an upload without a gap. */
    Chain chain(Entry start, Lineage lineage, List<Entry> entries) {
        return new Branch("", lineage, entries)
                .chain(
                        start,
                        Long.MAX_VALUE,
                        entry -> entry.isComplete()
                                && entry.upload().keyId() == keyId
                                && lineage.contains(entry.upload()));
    }

    /**
     * Returns the time in the name of a delta with changes. While the clock is behind, the store gives each change the time
     * of the previous one. The name then has the clock's reading instead, from which a restore sees that the times are wrong.
     *
     * @param clockMillis the earliest reading of the clock after the first change
     */
    static long timeOfDelta(ChangeRecords.Range changes, long clockMillis) {
        return isBehind(clockMillis, changes.firstMillis()) ? Math.max(1, clockMillis) : changes.lastMillis();
    }

    static boolean isBehind(long laterMillis, long earlierMillis) {
        return laterMillis < earlierMillis - CLOCK_TOLERANCE_MILLIS;
    }

    /** Returns the history that has an upload from this cluster, or else the name that all members give a new one. */
    static long findHistory(Catalog catalog, Lineage own) {
        return catalog.entries().reversed().stream()
                .map(Entry::upload)
                .filter(upload -> own.includes(upload.epoch(), 0))
                .mapToLong(Upload::history)
                .findFirst()
                .orElse(own.epochs().getFirst().id());
    }

    /** Returns the base that this member's deltas continue, or null if it must upload one. */
    @Nullable
    Entry findBase(Catalog catalog, Lineage lineage, Predicate<Entry> usable, long appliedIndex) {
        Entry newest = null;
        for (Entry entry : catalog.entries()) {
            Upload upload = entry.upload();
            // Not Lineage.contains: epochs are also forgotten after a CORRUPT alarm, when a base may have diverged.
            boolean own = upload.history() == lineage.history() && lineage.includes(upload.epoch(), upload.to());
            if (!own || !upload.isBase() || !usable.test(entry)) {
                continue;
            }
            if (upload.keyId() == keyId) {
                newest = entry;
            } else if (newest != null && newest.upload().to() < upload.to() && upload.to() <= appliedIndex) {
                newest = null; // it will expire in favor of this base, which needs another key
            }
        }
        return newest;
    }

    /** Returns how many more bytes of deltas a chain can take before it is full. */
    long remainingBytes(Chain chain) {
        return chain.base().bytes() + Math.max(limits.chainBytes, chain.base().bytes()) - chain.bytes();
    }

    /** A wrong clock causes an early base at worst. */
    private boolean isFull(Chain chain, long nowMillis) {
        if (chain.deltas().isEmpty()) {
            return false;
        }
        long ageMillis = Math.abs(nowMillis - chain.base().upload().millis());
        long maxDeltas = Math.max(MIN_CHAIN_DELTAS, chain.base().bytes() / BASE_BYTES_PER_DELTA);
        return remainingBytes(chain) <= 0
                || chain.deltas().size() >= Math.min(limits.chainDeltas, maxDeltas)
                || ageMillis >= config.baseInterval().toMillis()
                || ageMillis >= config.retention().toMillis();
    }

    /**
     * Returns whether to write a record. An idle member writes one only if the voters have changed.
     *
     * @param uploaded the upload that has just been finished; null if there is none
     * @param activeMillis how long this member has been uploading. The interval grows with that time, so that a member
     *     that is killed often still advances the {@link ArchiveClock}.
     */
    boolean isRecordDue(
            @Nullable ClusterRecord last, ClusterRecord next, @Nullable Upload uploaded, long activeMillis) {
        if (last == null) {
            return true;
        }
        if (next.index() <= last.index()) {
            return false; // another member is ahead
        }
        long intervalMillis = Math.min(
                config.retention().toMillis() / RECORDS_PER_RETENTION,
                Math.max(MIN_RECORD_INTERVAL_MILLIS, activeMillis / 2));
        return next.votersChecksum() != last.votersChecksum()
                || (uploaded != null
                        && (uploaded.isBase()
                                || next.epoch() != last.epoch()
                                || next.elapsedMillis() >= intervalMillis));
    }
}
