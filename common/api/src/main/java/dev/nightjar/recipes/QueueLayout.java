/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.Store;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a lock or election. As in etcd, an exclusive contender is {@code name/LEASE}, with its lease ID in
 * hexadecimal. A session can have several readers or permits, so these are {@code name/LEASE-LIMIT-SEQUENCE}, where the
 * limit is {@code r} or the number of permits. Other keys under the name belong to the application.
 */
record QueueLayout(Bytes name) {
    /** The limit of a reader. */
    static final int UNLIMITED = Integer.MAX_VALUE;

    private static final Pattern CONTENDER = Pattern.compile("(-?[0-9a-f]{1,16})(?:-(r|[1-9][0-9]{0,8})-[0-9]+)?");

    /** Bounds the read within a transaction. If there are more keys, they are scanned. */
    private static final int MAX_KEYS = 1000;

    /** Nearly all lease IDs that a server generates are this long, and a time in milliseconds is not. */
    private static final int MIN_GENERATED_DIGITS = 14;

    QueueLayout {
        if (name.isEmpty()) {
            throw new IllegalArgumentException("the name is empty");
        }
    }

    KeyRange range() {
        return KeyRange.prefix(child(""));
    }

    Bytes key(long leaseId) {
        return child(Long.toHexString(leaseId));
    }

    Bytes key(long leaseId, int limit, long sequence) {
        return child(Long.toHexString(leaseId) + "-" + (limit == UNLIMITED ? "r" : limit) + "-" + sequence);
    }

    private Bytes child(String suffix) {
        byte[] tail = ("/" + suffix).getBytes(StandardCharsets.US_ASCII);
        return Bytes.of(ByteBuffer.allocate(name.size() + tail.length)
                .put(name.asByteBuffer())
                .put(tail)
                .array());
    }

    /** Returns a condition that implies an empty queue. */
    Compare hasNoLeases() {
        return Compare.number(range(), Compare.Field.LEASE_ID, Compare.Relation.EQUAL, 0);
    }

    Compare hasNoKeyCreatedAfter(long revision) {
        return Compare.number(range(), Compare.Field.CREATE_REVISION, Compare.Relation.LESS, revision + 1);
    }

    /** Returns the request whose result {@link #complete} takes. */
    Op.Range firstRead() {
        return Op.range(range()).withKeysOnly().withLimit(MAX_KEYS);
    }

    /**
     * Returns the queue, and reads again if a {@link #firstRead} does not determine it.
     *
     * @param own the caller's key, which is a contender if it exists
     */
    LockQueue complete(Store store, Result.Range first, Bytes own) {
        long revision = first.revision();
        List<KeyValue> keys = first.entries();
        if (first.more()) {
            Scan scan = store.scan(Op.range(range()).withKeysOnly());
            revision = scan.revision();
            keys = scan.stream().filter(entry -> parse(entry).matches()).toList();
        }
        // etcd 3.7 omits the leases together with the values.
        if (keys.stream().allMatch(entry -> entry.leaseId() == 0)
                && keys.stream()
                        .anyMatch(entry ->
                                !entry.key().equals(own) && parse(entry).matches())) {
            return read(store);
        }
        return queue(revision, keys.stream(), own);
    }

    /** Reads the queue with its values. */
    LockQueue read(Store store) {
        Scan scan = store.scan(range());
        return queue(scan.revision(), scan.stream(), Bytes.EMPTY);
    }

    LockQueue queue(long revision, Stream<KeyValue> keys, Bytes own) {
        return new LockQueue(
                revision,
                keys.<LockQueue.Entry>mapMulti((entry, contenders) -> {
                            Matcher parts = parse(entry);
                            if (parts.matches() && (entry.key().equals(own) || hasLease(entry, parts.group(1)))) {
                                contenders.accept(new LockQueue.Entry(entry, limit(parts.group(2))));
                            }
                        })
                        .sorted(Comparator.comparingLong(LockQueue.Entry::token))
                        .toList());
    }

    private Matcher parse(KeyValue entry) {
        return CONTENDER.matcher(
                StandardCharsets.ISO_8859_1.decode(entry.key().asByteBuffer().position(name.size() + 1)));
    }

    /** Go writes a negative ID with a sign. A leader that resumes its election there moves its key to a new lease. */
    private static boolean hasLease(KeyValue entry, String named) {
        long lease = entry.leaseId();
        return lease != 0
                && (named.equals(Long.toHexString(lease))
                        || named.equals(Long.toString(lease, 16))
                        || (entry.version() > 1 && named.length() >= MIN_GENERATED_DIGITS));
    }

    private static int limit(@Nullable String text) {
        if (text == null) {
            return 1;
        }
        return text.equals("r") ? UNLIMITED : Integer.parseInt(text);
    }
}
