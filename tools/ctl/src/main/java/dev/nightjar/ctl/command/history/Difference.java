/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.HexFormat;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A key whose value or lease differs between two states. A side is null if the key does not exist there. */
record Difference(
        ByteString key, @Nullable KeyValue from, @Nullable KeyValue to) {

    /** Returns the lease of the first side, or 0 if it has none. */
    long fromLease() {
        return from == null ? 0 : from.getLease();
    }

    /** Returns the lease of the second side, or 0 if it has none. */
    long toLease() {
        return to == null ? 0 : to.getLease();
    }

    /** Returns a sign for created, deleted or modified, and the quoted key. */
    String summary() {
        return sign() + Quoted.of(key);
    }

    /** Returns one line with the key and its values, which are quoted or in hexadecimal. */
    String describe(boolean hex) {
        Function<ByteString, String> format = hex ? bytes -> HexFormat.of().formatHex(bytes.toByteArray()) : Quoted::of;
        return sign() + format.apply(key) + " " + describe(from, format) + (from != null && to != null ? " -> " : "")
                + describe(to, format);
    }

    private static String describe(@Nullable KeyValue side, Function<ByteString, String> format) {
        if (side == null) {
            return "";
        }
        return format.apply(side.getValue())
                + (side.getLease() == 0 ? "" : " (lease %016x)".formatted(side.getLease()));
    }

    private String sign() {
        return from == null ? "+ " : to == null ? "- " : "~ ";
    }
}
