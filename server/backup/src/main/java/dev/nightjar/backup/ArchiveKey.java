/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import dev.nightjar.fs.FileErrors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Encrypts the records of an archive with Tink's streaming AES-256-GCM, under a new derived key for each file. */
final class ArchiveKey {
    private static final int MIN_FILE_BYTES = 32;
    private static final int MAX_FILE_BYTES = 4096;
    private static final int KEY_BYTES = 32;
    private static final int SEGMENT_BYTES = 16 << 10;

    private final AesGcmHkdfStreaming cipher;
    private final int id;

    private ArchiveKey(byte[] secret) throws GeneralSecurityException {
        MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
        byte[] key = sha256.digest(secret);
        cipher = new AesGcmHkdfStreaming(key, "HmacSha256", KEY_BYTES, SEGMENT_BYTES, 0);
        id = ByteBuffer.wrap(sha256.digest(key)).getInt() | 1;
    }

    /** Line breaks at the end of the file are ignored, because editors and secret stores add and remove them. */
    static ArchiveKey read(Path file) throws IOException {
        byte[] secret;
        try (InputStream in = Files.newInputStream(file)) {
            secret = in.readNBytes(MAX_FILE_BYTES + 1);
        } catch (IOException e) {
            throw new IOException("cannot read the key file: " + FileErrors.describe(e), e);
        }
        if (secret.length < MIN_FILE_BYTES || secret.length > MAX_FILE_BYTES) {
            throw new IOException("the key file " + file + " must have " + MIN_FILE_BYTES + " to " + MAX_FILE_BYTES
                    + " random bytes; create one with 'openssl rand -base64 32'");
        }
        int length = secret.length;
        while (length > 0 && (secret[length - 1] == '\n' || secret[length - 1] == '\r')) {
            length--;
        }
        try {
            return new ArchiveKey(Arrays.copyOf(secret, length));
        } catch (GeneralSecurityException e) {
            throw new IOException("encryption is not available: " + e.getMessage(), e);
        }
    }

    /** Returns a fingerprint, which is never 0. */
    int id() {
        return id;
    }

    /** @param header is authenticated, but not written */
    void encrypt(byte[] header, ByteBuffer plaintext, OutputStream out) throws IOException {
        try (OutputStream encrypting = cipher.newEncryptingStream(out, header)) {
            encrypting.write(plaintext.array(), plaintext.arrayOffset() + plaintext.position(), plaintext.remaining());
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot encrypt: " + e.getMessage(), e);
        }
    }

    /** Returns null if the header or the ciphertext has been altered. */
    @Nullable
    ByteBuffer decrypt(byte[] header, ByteBuffer ciphertext) {
        InputStream in = new ByteArrayInputStream(
                ciphertext.array(), ciphertext.arrayOffset() + ciphertext.position(), ciphertext.remaining());
        try (InputStream decrypting = cipher.newDecryptingStream(in, header)) {
            byte[] plaintext = new byte[ciphertext.remaining()];
            return ByteBuffer.wrap(plaintext, 0, decrypting.readNBytes(plaintext, 0, plaintext.length));
        } catch (GeneralSecurityException | IOException _) {
            return null;
        }
    }
}
