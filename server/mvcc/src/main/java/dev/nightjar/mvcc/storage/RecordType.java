/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

/**
 * The kinds of record. Puts and tombstones are <i>changes</i>; the others store metadata <i>rows</i> such as leases and
 * users.
 */
public enum RecordType {
    /** The body is an encoded KeyValue with the value field last. */
    PUT(1),
    /** The body is a KeyValue with only key and mod_revision. */
    TOMBSTONE(2),
    /** The body is the row's ID followed by its content. */
    ROW(3),
    /** The body is the row's ID. */
    ROW_REMOVED(4),
    /** Ends a rewrite of all rows: those before the last {@link #ROWS_REWRITE_BEGIN} are obsolete. No body. */
    ROWS_REWRITE_END(5),
    /** Starts a rewrite of all rows, which may span frames. No body. */
    ROWS_REWRITE_BEGIN(6);

    private static final RecordType[] BY_CODE = {
        null, PUT, TOMBSTONE, ROW, ROW_REMOVED, ROWS_REWRITE_END, ROWS_REWRITE_BEGIN
    };

    private final byte code;

    RecordType(int code) {
        this.code = (byte) code;
    }

    byte code() {
        return code;
    }

    public boolean isChange() {
        return this == PUT || this == TOMBSTONE;
    }

    static boolean isKnown(byte code) {
        return code > 0 && code < BY_CODE.length;
    }

    static RecordType of(byte code) {
        if (!isKnown(code)) {
            throw new IllegalStateException("unknown record type " + code);
        }
        return BY_CODE[code];
    }
}
