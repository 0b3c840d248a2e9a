/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.range;

import com.google.protobuf.ByteString;

/** Converts between keys and text in which {@code \xNN} stands for a byte. */
public final class KeyText {
    private KeyText() {}

    /** Encodes a string in which {@code \xNN} is an escaped byte. */
    public static ByteString bytes(String text) {
        ByteString.Output out = ByteString.newOutput();
        for (int i = 0; i < text.length(); i++) {
            if (text.startsWith("\\x", i)) {
                out.write(Integer.parseInt(text, i + 2, i + 4, 16));
                i += 3;
            } else {
                out.write(text.charAt(i));
            }
        }
        return out.toByteString();
    }

    public static String text(ByteString bytes) {
        StringBuilder text = new StringBuilder();
        for (byte b : bytes.toByteArray()) {
            if (b >= ' ' && b < 127) {
                text.append((char) b);
            } else {
                text.append("\\x%02x".formatted(b & 0xff));
            }
        }
        return text.toString();
    }
}
