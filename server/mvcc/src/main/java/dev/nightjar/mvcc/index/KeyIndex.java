/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.concurrent.locks.StampedLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory index from keys to their revisions, like etcd's {@code treeIndex}: a counted B+-tree with off-heap
 * leaves. Callers must hold its {@linkplain #lock lock} unless a method states otherwise.
 *
 * <p>An entry describes the newest change of a key: its {@link ChangeWord}, create revision, version and record
 * address. Older changes are in {@link KeyHistory}. A deleted key keeps its entry until compaction but is not counted.
 *
 * <pre>
 *   put k at 5, put k at 7, delete k at 9       entry k: 9 tombstone; history: 5, 7
 *   compacted to 7                              entry k: 9 tombstone; history: 7
 *   compacted to 9                              entry k: 9 tombstone    (a watch can still start at 9)
 *   compacted to 10                             no entry
 * </pre>
 * Inner nodes store the number of live keys in each subtree, so any range can be counted in two descents.
 */
public final class KeyIndex implements AutoCloseable {

    /** Marks a version that does not fit in four bytes and must be read from the record. */
    public static final int SATURATED_VERSION = -1;

    /** The off-heap bytes that deleting a key without history adds, until it is compacted. */
    public static final int DELETE_BYTES = KeyHistory.CHUNK_HEADER_BYTES;

    /** A longer key is kept on the heap. */
    public static final int MAX_INLINE_KEY_BYTES = LeafPages.MAX_INLINE_KEY_BYTES;

    /** The off-heap bytes of a key in a full page, excluding the key itself. */
    public static final int MIN_KEY_BYTES = LeafPages.SLOT_BYTES;

    /** The off-heap bytes of an older revision of a key, if the key changes often. */
    public static final int MIN_REVISION_BYTES = 3;

    /** A generous estimate of the off-heap bytes that a further revision of a key adds. */
    public static final int REVISION_BYTES = KeyHistory.CHUNK_HEADER_BYTES;

    /** Writes should stop at this size. The index can address a third more. */
    public static final long MAX_BYTES = 24L << 30;

    /** Growing lists vacate blocks, so the writer defragments too: one step after this many writes. */
    private static final int WRITES_PER_DEFRAGMENTATION_STEP = 16;

    private static final int VISITS_PER_DEFRAGMENTATION_STEP = 256;

    private final StampedLock lock = new StampedLock();
    private final SlabAllocator allocator = new SlabAllocator(lock.asWriteLock());
    private final LeafPages pages = new LeafPages(allocator);
    private final LeafEditor editor = new LeafEditor(pages);
    private final KeyHistory history = new KeyHistory(allocator);
    private final IndexDefragmenter defragmenter = newDefragmenter();
    private long writes;
    private InnerNode root = new InnerNode(true);
    // The arguments and results of the last write, kept in fields to avoid allocation.
    private long newWord;
    private long newAddress;
    private long previousWord;
    private long previousAddress;
    private long createRevision;
    private int version;
    private int liveDelta;
    private int newestPage;
    private int newestSlot;

    public KeyIndex() {
        root.pages[0] = pages.allocate();
        root.size = 1;
    }

    /**
     * Returns the lock that guards the index. It is not reentrant. It is held only briefly: for one key by a write, for
     * one page by compaction, and for {@link IndexScan#CHUNK_ENTRIES} entries by a scan.
     */
    public StampedLock lock() {
        return lock;
    }

    /** Returns the size of the keys that are too long for a page and are kept on the heap. Needs no lock. */
    public long heapBytes() {
        return pages.longKeys().bytes();
    }

    /** Returns the off-heap bytes of a key in a page that is two fifths full, as a split may leave it. */
    public static int keyBytes(int keyLength) {
        return (MIN_KEY_BYTES + (keyLength > MAX_INLINE_KEY_BYTES ? 0 : keyLength)) * 5 / 2;
    }

    /** Returns the off-heap memory that the index holds. Needs no lock. */
    public long offHeapBytes() {
        return allocator.memoryBytes();
    }

    /** Frees some of the memory that is no longer used, and returns whether more may be left. Acquires the lock itself. */
    public boolean freeMemory(int maxSlabs) {
        for (int i = 0; i < maxSlabs; i++) {
            if (!allocator.freeEmptySlab()) {
                return false;
            }
        }
        return true;
    }

    /**
     * Moves the off-heap part of the index to a mapped file, and frees its memory. The index may be read meanwhile, but
     * must not be changed. Acquires the lock itself.
     *
     * @param mapper maps {@link #offHeapBytes} in the given arena, or returns null to leave the index in memory
     */
    public void spill(Function<Arena, @Nullable MemorySegment> mapper) {
        allocator.spill(mapper);
    }

    /** Reverses {@link #spill}, under the same conditions. */
    public void unspill() {
        allocator.unspill();
    }

    /** Returns {@link #offHeapBytes}, or 0 if they are {@linkplain #spill in a file}. Needs no lock. */
    public long nativeBytes() {
        return allocator.isSpilled() ? 0 : offHeapBytes();
    }

    /** Returns {@link #offHeapBytes} if they are in a file, or else 0. Needs no lock. */
    public long spilledBytes() {
        return allocator.isSpilled() ? offHeapBytes() : 0;
    }

    IndexDefragmenter newDefragmenter() {
        return new IndexDefragmenter(allocator, pages, history);
    }

    LeafPages pages() {
        return pages;
    }

    KeyHistory history() {
        return history;
    }

    LeafEditor editor() {
        return editor;
    }

    InnerNode root() {
        return root;
    }

    void setRoot(InnerNode newRoot) {
        root = newRoot;
    }

    /** Frees the off-heap memory. Acquires the write lock itself. */
    @Override
    public void close() {
        long stamp = lock.writeLock();
        try {
            allocator.close();
            pages.longKeys().clear(); // cached changes may still refer to the index of a replaced state
        } finally {
            lock.unlockWrite(stamp);
        }
    }

    // ---- writes

    /** Records a new put, deriving its create revision and version from the key's entry. */
    public void put(byte[] key, long word, long address) {
        createRevision = 0;
        version = 0;
        write(key, word, address);
    }

    /**
     * Records a replayed put whose create revision and version are known. If the key already has a newer change, as it
     * may after loading a snapshot, only the address is updated. The same applies to {@link #delete}.
     */
    public void restore(byte[] key, long word, long address, long knownCreateRevision, long knownVersion) {
        createRevision = knownCreateRevision;
        version = saturate(knownVersion);
        write(key, version == SATURATED_VERSION ? ChangeWord.withoutLength(word) : word, address);
    }

    /** Records a tombstone. */
    public void delete(byte[] key, long revision, long address) {
        createRevision = 0;
        version = 0;
        write(key, ChangeWord.tombstone(revision), address);
    }

    /** Returns the change word that the last write replaced, or 0 if the key did not exist. */
    public long previousWord() {
        return previousWord;
    }

    /** Returns the record address that the last write replaced, or 0 if the key did not exist. */
    public long previousAddress() {
        return previousAddress;
    }

    /** Returns the create revision of the last put. */
    public long createRevision() {
        return createRevision;
    }

    /** Returns the unsigned version of the last put, or {@link #SATURATED_VERSION}. */
    public int version() {
        return version;
    }

    /** Returns how the last write changed the number of live keys: -1, 0 or 1. */
    public int liveDelta() {
        return liveDelta;
    }

    private void write(byte[] key, long word, long address) {
        defragmentIfDue();
        newWord = word;
        newAddress = address;
        write(root, key, true);
        if (root.isOverfull()) {
            InnerNode right = root.split();
            root = InnerNode.parentOf(List.of(root, right), List.of(root.splitSeparator));
        }
    }

    /** Invalidates the ids of pages and lists. */
    private void defragmentIfDue() {
        if (++writes % WRITES_PER_DEFRAGMENTATION_STEP == 0) {
            defragmenter.step(root, VISITS_PER_DEFRAGMENTATION_STEP);
        }
    }

    private void write(InnerNode node, byte[] key, boolean rightmost) {
        int child = node.childOf(key);
        boolean last = rightmost && child == node.size - 1;
        if (node.hasLeafChildren) {
            int page = node.pages[child];
            writeToPage(page, key, last);
            int split = editor.splitPage;
            if (split == LeafEditor.NO_PAGE) {
                node.counts[child] += liveDelta;
            } else {
                node.counts[child] = pages.live(page);
                node.insertPage(child + 1, editor.separator, split, pages.live(split));
            }
            return;
        }
        InnerNode childNode = node.nodes[child];
        write(childNode, key, last);
        if (childNode.isOverfull()) {
            InnerNode right = childNode.split();
            node.counts[child] = childNode.total();
            node.insertNode(child + 1, childNode.splitSeparator, right, right.total());
        } else {
            node.counts[child] += liveDelta;
        }
    }

    private void writeToPage(int page, byte[] key, boolean rightmost) {
        int slot = pages.find(page, key);
        previousWord = 0;
        previousAddress = 0;
        editor.splitPage = LeafEditor.NO_PAGE;
        if (slot >= 0) {
            replace(page, slot);
            return;
        }
        editor.insert(page, -1 - slot, key, rightmost);
        pages.setHistory(editor.page, editor.slot, 0);
        setNewest(editor.page, editor.slot);
        liveDelta = ChangeWord.isTombstone(newWord) ? 0 : 1;
        pages.addLive(editor.page, liveDelta);
    }

    private void replace(int page, int slot) {
        long oldWord = pages.word(page, slot);
        long oldAddress = pages.address(page, slot);
        if (ChangeWord.revision(oldWord) > ChangeWord.revision(newWord)) {
            updateOlderAddress(page, slot, ChangeWord.revision(newWord), newAddress);
            liveDelta = 0;
            return;
        }
        boolean existed = !ChangeWord.isTombstone(oldWord);
        boolean exists = !ChangeWord.isTombstone(newWord);
        if (existed) {
            previousWord = oldWord;
            previousAddress = oldAddress;
            if (exists && version == 0) {
                createRevision = pages.createRevision(page, slot);
                int old = pages.version(page, slot);
                version = old == SATURATED_VERSION ? old : old + 1;
            }
        }
        // If a transaction changes a key more than once, only its last change is indexed.
        if (ChangeWord.revision(oldWord) != ChangeWord.revision(newWord)) {
            pages.setHistory(page, slot, history.append(pages.history(page, slot), oldWord, oldAddress));
        }
        setNewest(page, slot);
        liveDelta = (exists ? 1 : 0) - (existed ? 1 : 0);
        pages.addLive(page, liveDelta);
    }

    /**
     * Sets the record length of the last put, which depends on the version that the put was assigned. The length stays
     * unknown if the version is saturated, because the real version may need a longer varint.
     */
    public void setLength(int bodyLength) {
        if (version != SATURATED_VERSION) {
            pages.setWord(newestPage, newestSlot, ChangeWord.withLength(newWord, bodyLength));
        }
    }

    private void setNewest(int page, int slot) {
        newestPage = page;
        newestSlot = slot;
        if (version == 0 && !ChangeWord.isTombstone(newWord)) {
            createRevision = ChangeWord.revision(newWord);
            version = 1;
        }
        pages.setWord(page, slot, newWord);
        pages.setAddress(page, slot, newAddress);
        pages.setCreateRevision(page, slot, createRevision);
        pages.setVersion(page, slot, version);
    }

    private static int saturate(long version) {
        return version >= Integer.toUnsignedLong(SATURATED_VERSION) ? SATURATED_VERSION : (int) version;
    }

    // ---- reads

    /** Returns the page whose key range contains the key. */
    private int pageOf(byte[] key) {
        InnerNode node = root;
        while (!node.hasLeafChildren) {
            node = node.nodes[node.childOf(key)];
        }
        return node.pages[node.childOf(key)];
    }

    /** Returns the address of a key's record at a revision, or 0 if the key does not exist at that revision. */
    public long find(byte[] key, long revision) {
        int page = pageOf(key);
        int slot = pages.find(page, key);
        return slot < 0 ? 0 : addressAt(page, slot, revision);
    }

    /** Returns the word of a key's newest change at or below a revision, which may be a tombstone, or 0. */
    public long wordOf(byte[] key, long revision) {
        int page = pageOf(key);
        int slot = pages.find(page, key);
        return slot < 0 ? 0 : wordAt(page, slot, revision);
    }

    long wordAt(int page, int slot, long revision) {
        long word = pages.word(page, slot);
        if (ChangeWord.revision(word) <= revision) {
            return word;
        }
        KeyHistory.Change older = history.floor(pages.history(page, slot), revision);
        return older == null ? 0 : older.word();
    }

    /** Returns the address of an entry's record at a revision, or 0 if the key does not exist at that revision. */
    private long addressAt(int page, int slot, long revision) {
        long word = pages.word(page, slot);
        if (ChangeWord.revision(word) <= revision) {
            return ChangeWord.isTombstone(word) ? 0 : pages.address(page, slot);
        }
        KeyHistory.Change older = history.floor(pages.history(page, slot), revision);
        return older == null || ChangeWord.isTombstone(older.word()) ? 0 : older.address();
    }

    /** Returns the id of a key's history list, or 0 if it has none. */
    int historyOf(byte[] key) {
        int page = pageOf(key);
        int slot = pages.find(page, key);
        return slot < 0 ? 0 : pages.history(page, slot);
    }

    /** Sets the address of a change; returns false if the change is not in the index. */
    public boolean updateAddress(byte[] key, long revision, long address) {
        defragmentIfDue();
        int page = pageOf(key);
        int slot = pages.find(page, key);
        if (slot < 0 || ChangeWord.revision(pages.word(page, slot)) < revision) {
            return false;
        }
        if (ChangeWord.revision(pages.word(page, slot)) == revision) {
            pages.setAddress(page, slot, address);
            return true;
        }
        return updateOlderAddress(page, slot, revision, address);
    }

    private boolean updateOlderAddress(int page, int slot, long revision, long address) {
        int list = pages.history(page, slot);
        KeyHistory.Change older = history.floor(list, revision);
        if (older == null || older.revision() != revision) {
            return false;
        }
        if (older.address() != address) {
            pages.setHistory(page, slot, history.setAddress(list, revision, address));
        }
        return true;
    }

    /** Returns whether the index has the change at the given address. */
    public boolean contains(byte[] key, long revision, long address) {
        return relocate(key, revision, address, address); // writes nothing, so the read lock suffices
    }

    /**
     * Updates the address of a moved record; returns false if the index does not have the change at the old address.
     */
    public boolean relocate(byte[] key, long revision, long oldAddress, long newAddress) {
        int page = pageOf(key);
        int slot = pages.find(page, key);
        if (slot < 0) {
            return false;
        }
        if (pages.address(page, slot) == oldAddress) {
            if (newAddress != oldAddress) {
                pages.setAddress(page, slot, newAddress);
            }
            return true;
        }
        int list = pages.history(page, slot);
        KeyHistory.Change older = history.floor(list, revision);
        if (older == null || older.address() != oldAddress) {
            return false;
        }
        if (newAddress != oldAddress) {
            pages.setHistory(page, slot, history.setAddress(list, older.revision(), newAddress));
            defragmentIfDue();
        }
        return true;
    }

    /** Returns the number of live keys. */
    public int count() {
        return root.total();
    }

    /** Returns the number of live keys in [from, to); a null {@code to} means no upper bound. */
    public int count(byte[] from, byte @Nullable [] to) {
        int end = to == null ? count() : rank(to);
        return Math.max(0, end - rank(from));
    }

    /** Returns the number of live keys less than {@code key}. */
    private int rank(byte[] key) {
        int rank = 0;
        InnerNode node = root;
        while (!node.hasLeafChildren) {
            int child = node.childOf(key);
            rank += node.sum(child);
            node = node.nodes[child];
        }
        int child = node.childOf(key);
        rank += node.sum(child);
        int page = node.pages[child];
        int end = pages.lowerBound(page, key);
        for (int i = 0; i < end; i++) {
            if (!ChangeWord.isTombstone(pages.word(page, i))) {
                rank++;
            }
        }
        return rank;
    }
}
