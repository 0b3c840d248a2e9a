/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import dev.nightjar.base.UserInput;
import dev.nightjar.fs.FileErrors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Encrypts the records of an archive with Tink's streaming AES-256-GCM, under a new derived key for each file. */
final class ArchiveKey {
    private static final int MIN_FILE_BYTES = 32;
    private static final int KEY_BYTES = 32;
    private static final int SEGMENT_BYTES = 16 << 10;

    private final AesGcmHkdfStreaming cipher;
    private final int id;
    private final boolean isText;

    private ArchiveKey(byte[] secret, boolean isText) throws GeneralSecurityException {
        this.isText = isText;
        MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
        byte[] key = sha256.digest(secret);
        cipher = new AesGcmHkdfStreaming(key, "HmacSha256", KEY_BYTES, SEGMENT_BYTES, 0);
        id = ByteBuffer.wrap(sha256.digest(key)).getInt() | 1;
    }

    /**
     * Returns the key of a file, followed by any other key with which archives of that file have been written.
     *
     * <p>The key of a text file is what an editor shows, whatever its line breaks, byte order mark and spaces around
     * lines. Any other file counts byte by byte, apart from line breaks at its end. So did every file up to 0.5.0.
     */
    static List<ArchiveKey> read(Path file) throws IOException {
        byte[] content;
        try {
            content = UserInput.bytes(file, UserInput.MAX_SECRET_BYTES);
        } catch (UserInput.InvalidException _) {
            throw wrongSize(file);
        } catch (IOException e) {
            throw new IOException("cannot read the key file: " + FileErrors.describe(e), e);
        }
        if (content.length < MIN_FILE_BYTES) {
            throw wrongSize(file);
        }
        int length = content.length;
        while (length > 0 && (content[length - 1] == '\n' || content[length - 1] == '\r')) {
            length--;
        }
        byte[] exact = Arrays.copyOf(content, length);
        try {
            byte[] visible = UserInput.text(content)
                    .strip()
                    .lines()
                    .map(String::strip)
                    .collect(Collectors.joining("\n"))
                    .getBytes(StandardCharsets.UTF_8);
            if (visible.length < MIN_FILE_BYTES - "\r\n".length()) { // the white space makes up the key
                return List.of(of(exact, true));
            }
            return List.of(of(visible, true), of(exact, true));
        } catch (UserInput.InvalidException _) {
            return List.of(of(exact, false));
        }
    }

    private static ArchiveKey of(byte[] secret, boolean isText) throws IOException {
        try {
            return new ArchiveKey(secret, isText);
        } catch (GeneralSecurityException e) {
            throw new IOException("encryption is not available: " + e.getMessage(), e);
        }
    }

    private static IOException wrongSize(Path file) {
        return new IOException("the key file " + file + " must have " + MIN_FILE_BYTES + " to "
                + UserInput.MAX_SECRET_BYTES + " random bytes; create one with 'openssl rand -base64 32'");
    }

    boolean isText() {
        return isText;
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
