/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The position of a subscriber. It is not signed, because it grants no access and a forged one harms only its sender.
 *
 * <pre>
 *   base64url of    format (2 bytes, 1) | epoch (8) | revision (8) | fingerprint (8) | CRC-32C (4)
 * </pre>
 *
 * @param epoch see {@link dev.nightjar.state.cluster.EpochRegistry}
 * @param fingerprint see {@link SubscribeOptions#fingerprint}
 */
record ResumeToken(long epoch, long revision, long fingerprint) {
    /** The number of ASCII characters in an encoded token. */
    static final int LENGTH = 40;

    private static final int BYTES = LENGTH / 4 * 3;
    private static final short FORMAT = 1;

    /** Returns null if the text is malformed. */
    static @Nullable ResumeToken parse(String text) {
        if (text.length() != LENGTH) {
            return null;
        }
        try {
            ByteBuffer in = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text)).position(Short.BYTES);
            ResumeToken token = new ResumeToken(in.getLong(), in.getLong(), in.getLong());
            return token.revision > 0 && token.encode().equals(text) ? token : null;
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    String encode() {
        ByteBuffer out = ByteBuffer.allocate(BYTES)
                .putShort(FORMAT)
                .putLong(epoch)
                .putLong(revision)
                .putLong(fingerprint);
        CRC32C checksum = new CRC32C();
        checksum.update(out.array(), 0, out.position());
        return Base64.getUrlEncoder()
                .encodeToString(out.putInt((int) checksum.getValue()).array());
    }
}
