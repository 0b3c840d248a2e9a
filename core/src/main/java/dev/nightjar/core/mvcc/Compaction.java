/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoreFailedException;
import dev.nightjar.core.storage.StoredRecord;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What changes places and forgets history, and the image, which must not see half of either: in small steps, first the
 * index forgets, then files are packed. Maintenance thread.
 *
 * <p>The monitor keeps a second maintenance thread out; no read and no write ever waits for it. It guards
 * {@link #running}, {@link #image} and the log's packing under way, all at once, since what the index forgets has to be
 * told to the file that holds it before that file is replaced. It is held for one step: {@link #PAGES_IN_STEP} pages of
 * the index, or one piece of file work, the longest of which is the sync of a packed file.
 *
 * <p>The compacted revision moves in the apply thread. This may be far behind it, may stop at any point, and starts
 * again from the compacted revision after a restart: nobody sees the difference but the disk.
 */
public final class Compaction implements RecordStore.Owner {

    private static final Logger LOG = LoggerFactory.getLogger(Compaction.class);

    /** Pages of the index that one step treats at most; the write lock is given back after each. */
    static final int PAGES_IN_STEP = 16;

    /** A start reads so much in some milliseconds. */
    static final long LAST_IMAGE_BYTES = 1 << 20;

    private final StoreState store;
    private final RecordStore records;
    private final AtomicLong bytesInUse;
    private final CompactionHashes hashes;
    private @Nullable IndexCompaction running;
    private @Nullable IndexImage image;

    /** An image begins as soon as the files know what the index has forgotten. */
    private boolean imageWaits;

    private boolean thorough;

    /** Whether a later state has taken the place of this one, of which nothing is to change any more. */
    private boolean ended;

    private volatile long forgottenRevision = -1;
    private final AtomicLong forgottenRecords = new AtomicLong();

    Compaction(StoreState store, RecordStore records, AtomicLong bytesInUse, CompactionHashes hashes) {
        this.store = store;
        this.records = records;
        this.bytesInUse = bytesInUse;
        this.hashes = hashes;
    }

    /** Changes that were forgotten since the start. Any thread. */
    public long forgottenRecords() {
        return forgottenRecords.get();
    }

    /** The hash that is kept of a compaction, null if there is none. */
    public @Nullable KvHash hash(long revision) {
        return hashes.find(revision);
    }

    /** All hashes that are kept of compactions, the newest first. */
    public List<KvHash> hashes() {
        return hashes.all();
    }

    /**
     * Brings the index to the compacted revision. While nobody else has the store.
     *
     * @param forgotten up to which revision that has been done already
     */
    synchronized void forgetAll(long forgotten) {
        if (forgotten >= store.compactedRevision()) {
            forgottenRevision = forgotten;
            return;
        }
        IndexCompaction all = new IndexCompaction(store.index(), store.compactedRevision());
        while (!all.isDone()) {
            all.step();
            release(all.dropped());
        }
        forgottenRevision = all.revision();
    }

    /**
     * Has the index forget some of the superseded history at or below the compacted revision, but for what a running
     * read still looks at.
     *
     * @param mostRecords after so many the step ends soon, whatever its size
     * @return whether to go on at once; if not, and {@link #forgottenRevision} is still below the compacted revision,
     *     long reads are in the way
     */
    public synchronized boolean forgetStep(long mostRecords) {
        if (ended) {
            return false;
        }
        if (image != null || imageWaits) {
            return true;
        }
        IndexCompaction current = running;
        if (current == null) {
            if (hashes.step(forgottenRevision, mostRecords)) {
                return true;
            }
            current = begin();
            if (current == null) {
                return false;
            }
            running = current;
        }
        long dropped = 0;
        for (int i = 0; i < PAGES_IN_STEP && dropped < mostRecords && !current.isDone(); i++) {
            dropped += forget(current);
        }
        if (current.isDone()) {
            forgottenRevision = current.revision();
            running = null;
        }
        return running != null || forgottenRevision < store.pins().lowest(store.compactedRevision());
    }

    /** Does one step under the lock, and tells the files what was dropped. */
    private int forget(IndexCompaction compaction) {
        long stamp = store.lock().writeLock();
        try {
            compaction.step();
        } finally {
            store.lock().unlockWrite(stamp);
        }
        long[] dropped = compaction.dropped();
        release(dropped);
        forgottenRecords.addAndGet(dropped.length);
        return dropped.length;
    }

    /** Goes on telling the files of a long list that the index has forgotten; returns whether there is more of it. */
    private boolean tellPlaces() {
        if (running != null && running.isBetweenPlaces()) {
            forget(running);
            return running.isBetweenPlaces();
        }
        return false;
    }

    private @Nullable IndexCompaction begin() {
        long target;
        long stamp = store.lock().writeLock();
        try {
            // Under the lock no read can be between choosing its revision and pinning it.
            target = store.pins().lowest(store.compactedRevision());
        } finally {
            store.lock().unlockWrite(stamp);
        }
        if (target <= forgottenRevision) {
            return null;
        }
        // What is forgotten may be removed from the disk: first what supersedes it has to be safe there.
        try {
            records.sync();
        } catch (IOException e) {
            throw new StoreFailedException("sync", e);
        }
        return new IndexCompaction(store.index(), target);
    }

    private void release(long[] places) {
        for (long place : places) {
            bytesInUse.addAndGet(-records.release(place));
        }
    }

    /**
     * Gives back some of the disk space of what the index has forgotten.
     *
     * @param thorough whether to rewrite files for little gain too, not only those that are half dead
     * @return whether to go on
     * @throws java.io.UncheckedIOException if a file that is to be copied is corrupt
     * @throws IOException if new files cannot be written; nothing is lost, and the work may be tried again
     */
    public synchronized boolean packStep(boolean thorough) throws IOException {
        this.thorough = thorough;
        return !ended && (image != null || imageWaits || tellPlaces() || records.packStep(this));
    }

    /** See {@link RecordStore#scrubStep}. The monitor keeps merges and snapshot installs from deleting the file. */
    public synchronized int scrubStep() throws IOException {
        return ended ? 0 : records.scrubStep();
    }

    // ---- the image: what it says of places and of what is forgotten must be of one moment

    /** Whether the log has grown so much that a start would take long without a new image of the index. */
    public boolean isImageDue() {
        return records.isImageDue();
    }

    /**
     * Writes some of an image of the index; until it is whole {@link #forgetStep} and {@link #packStep} do nothing.
     *
     * @return whether to go on; false also if the image cannot be begun while files are being packed
     * @throws IOException if the file cannot be written; nothing is lost, and the work may be tried again
     */
    public synchronized boolean imageStep() throws IOException {
        IndexImage current = image;
        if (current == null) {
            if (ended || records.isPacking()) {
                return false;
            }
            imageWaits = tellPlaces();
            if (imageWaits) {
                return true;
            }
            image = new IndexImage(store, records.beginImage(forgottenRevision));
            return true;
        }
        boolean more = false;
        boolean failed = true;
        try {
            more = current.step();
            failed = false;
        } finally {
            if (failed) {
                abandonImage();
            } else if (!more) {
                image = null;
            }
        }
        return more;
    }

    /** Writes an image if a start would take longer without it than this does. While nobody else has the store. */
    synchronized void writeLastImage() throws IOException {
        abandonImage();
        if (records.bytesBehindImage() >= LAST_IMAGE_BYTES) {
            try {
                records.settle(this);
                boolean more = imageStep();
                while (more) {
                    more = imageStep();
                }
            } catch (IOException e) {
                LOG.warn("the index image could not be written, so the next start takes longer: {}", e.getMessage());
            }
        }
    }

    synchronized void abandonImage() throws IOException {
        IndexImage current = image;
        image = null;
        imageWaits = false;
        if (current != null) {
            current.abandon();
        }
    }

    /**
     * Makes a later state the one that the next start finds. The files of this one are removed as soon as nobody reads
     * them, and there is nothing to do for them any more.
     */
    synchronized void end(StoreState later) throws IOException {
        abandonImage();
        records.replaceBy(later.records());
        ended = true;
        hashes.endWalk();
        later.compaction().forgottenRecords.addAndGet(forgottenRecords.get()); // a count never goes back
    }

    // ---- what packing has to know and to tell

    /** The revision up to which superseded history is gone, -1 if none is. Any thread. */
    @Override
    public long forgottenRevision() {
        return forgottenRevision;
    }

    @Override
    public boolean isThorough() {
        return thorough;
    }

    @Override
    public boolean isReachable(long place, StoredRecord change) {
        if (change.revision() > forgottenRevision) {
            return true;
        }
        byte[] key = change.key();
        long stamp = store.lock().readLock();
        try {
            return store.index().holds(key, change.revision(), place);
        } finally {
            store.lock().unlockRead(stamp);
        }
    }

    @Override
    public boolean moved(long oldPlace, long newPlace, StoredRecord change) {
        byte[] key = change.key();
        long stamp = store.lock().writeLock();
        try {
            return store.index().relocate(key, change.revision(), oldPlace, newPlace);
        } finally {
            store.lock().unlockWrite(stamp);
        }
    }
}
