/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import com.google.protobuf.ByteString;
import dev.nightjar.Bytes;
import dev.nightjar.cli.text.RawText;

/**
 * A key or key range in the encoding of the etcd API. String arguments are {@link RawText}.
 *
 * @param end exclusive end; empty for a single key, a single zero byte for an unbounded range
 */
public record KeyRange(ByteString key, ByteString end) {

    /** The range end that denotes an unbounded range. */
    public static final ByteString NO_END = ByteString.copyFrom(new byte[1]);

    public static KeyRange single(String key) {
        return new KeyRange(RawText.bytes(key), ByteString.EMPTY);
    }

    /** Returns the range {@code [key, end)}. */
    public static KeyRange between(String key, String end) {
        return new KeyRange(RawText.bytes(key), RawText.bytes(end));
    }

    /** Returns all keys greater than or equal to {@code key}. */
    public static KeyRange from(String key) {
        return new KeyRange(orZero(key), NO_END);
    }

    /** Returns all keys with the prefix, which may be empty. */
    public static KeyRange prefix(String prefix) {
        ByteString key = RawText.bytes(prefix);
        return key.isEmpty() ? from("") : new KeyRange(key, prefixEnd(key));
    }

    private static ByteString orZero(String key) {
        return key.isEmpty() ? NO_END : RawText.bytes(key);
    }

    /** Returns the exclusive end of the range of keys with the given prefix. */
    public static ByteString prefixEnd(ByteString prefix) {
        var range = dev.nightjar.KeyRange.prefix(Bytes.of(prefix.toByteArray()));
        return ByteString.copyFrom(range.end().toByteArray());
    }
}
