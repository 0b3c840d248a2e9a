/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.nightjar.mvcc.storage.Frame.RecordFields;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** Helpers that write and read a log with string keys and values. */
public final class TestRecords {

    private TestRecords() {}

    public static FrameInfo info(long applied, long revision) {
        return new FrameInfo(applied, 1, revision, -1, 0);
    }

    public static long put(Frame frame, long revision, String key, String value) {
        long address = frame.nextAddress();
        RecordFields fields = new RecordFields();
        fields.revision = revision;
        fields.createRevision = revision;
        fields.version = 1;
        frame.put(fields, key.getBytes(UTF_8), ByteBuffer.wrap(value.getBytes(UTF_8)));
        return address;
    }

    /** Appends a frame with one put, using the revision as the applied index. */
    public static void append(RecordStore log, long revision, String key, String value) {
        Frame frame = log.begin();
        put(frame, revision, key, value);
        log.append(frame, info(revision, revision));
    }

    public static List<String> readAll(RecordStore log) {
        List<String> found = new ArrayList<>();
        try (RecordStore.Snapshot snapshot = log.snapshot()) {
            snapshot.scan(0, Long.MAX_VALUE - 1, record -> found.add(text(record)));
        }
        return found;
    }

    public static String text(RecordStore log, long address) {
        try (RecordStore.Snapshot snapshot = log.snapshot()) {
            StoredRecord record = snapshot.read(address);
            return record == null ? "gone" : text(record);
        }
    }

    public static String text(StoredRecord record) {
        int prefix = record.prefixLength();
        byte[] body = record.body();
        int skip = prefix == body.length
                ? 0
                : 1 + Varint.size(Varint.read(record.memory(), record.bodyOffset() + prefix + 1));
        return record.revision() + " " + new String(record.key(), UTF_8) + " "
                + new String(body, prefix + skip, body.length - prefix - skip, UTF_8);
    }
}
