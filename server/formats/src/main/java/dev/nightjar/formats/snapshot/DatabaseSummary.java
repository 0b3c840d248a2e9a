/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import dev.nightjar.formats.bbolt.Database;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * What decides whether the database in an etcd data directory can be imported.
 *
 * @param appliedIndex the last Raft entry whose effects it holds
 * @param members the members, as JSON
 * @param pageBytes the size of the pages that are in use
 * @param storeBytes an estimate of the size of a store with this content
 */
public record DatabaseSummary(long appliedIndex, List<String> members, long pageBytes, long storeBytes) {
    /** Covers the header of a record and its share of the index. */
    private static final int RECORD_OVERHEAD_BYTES = 64;

    /** Reads a database, except for its keys' values, and verifies its structure. */
    public static DatabaseSummary read(MemorySegment file) throws IOException {
        long[] appliedIndex = {0};
        long[] pageBytes = {0};
        long[] storeBytes = {0};
        List<String> members = new ArrayList<>();
        Database database = Database.open(file, bytes -> pageBytes[0] += bytes);
        for (String bucket : database.buckets()) {
            database.read(bucket, (key, value) -> {
                storeBytes[0] += value.byteSize() + RECORD_OVERHEAD_BYTES;
                if (bucket.equals(Buckets.MEMBERS)) {
                    members.add(new String(Buckets.copyValue(bucket, value), StandardCharsets.UTF_8));
                } else if (bucket.equals(Buckets.META)
                        && Arrays.equals(key, Buckets.bytes(Buckets.APPLIED_INDEX))
                        && value.byteSize() == Long.BYTES) {
                    appliedIndex[0] = value.asByteBuffer().getLong();
                }
            });
        }
        database.checkPages();
        return new DatabaseSummary(appliedIndex[0], List.copyOf(members), pageBytes[0], storeBytes[0]);
    }
}
