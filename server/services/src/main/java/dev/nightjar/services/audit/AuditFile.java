/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The file of the audit log. After a failed write it removes the partial line and reopens. Not thread-safe. */
public final class AuditFile {
    private static final Logger LOG = LoggerFactory.getLogger(AuditFile.class);

    /** Longer than any line. */
    private static final int TAIL_BYTES = 32 << 10;

    /** Opens the file for appending, at startup and after each failure. Each write to the stream is one line. */
    @FunctionalInterface
    public interface Opener {
        OutputStream open(Path path) throws IOException;
    }

    private final Path path;
    private final Opener opener;
    private @Nullable OutputStream stream;

    AuditFile(Path path, Opener opener) throws IOException {
        this.path = path;
        this.opener = opener;
        removePartialLine();
        stream = opener.open(path);
    }

    /** Returns whether the line was written. */
    boolean write(byte[] line) {
        boolean wasOpen = stream != null;
        try {
            if (stream == null) {
                stream = opener.open(path);
            }
            stream.write(line);
            stream.flush();
            return true;
        } catch (IOException | RuntimeException e) {
            if (wasOpen) {
                LOG.atWarn().addKeyValue("error", e.toString()).log("failed to write the audit log; dropping lines");
            }
            close();
            removePartialLine();
            return false;
        }
    }

    private void removePartialLine() {
        if (!Files.isRegularFile(path)) {
            return;
        }
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            byte[] tail = new byte[(int) Math.min(file.length(), TAIL_BYTES)];
            long offset = file.length() - tail.length;
            file.seek(offset);
            file.readFully(tail);
            int start = new String(tail, StandardCharsets.ISO_8859_1).lastIndexOf('\n') + 1;
            if (start < tail.length && tail[start] == '{') {
                file.setLength(offset + start);
            }
        } catch (IOException e) {
            LOG.debug("cannot check the end of the audit log", e); // an append-only file, for example
        }
    }

    void close() {
        OutputStream open = stream;
        stream = null;
        if (open != null) {
            try {
                open.close();
            } catch (IOException e) {
                LOG.debug("failed to close the audit log", e);
            }
        }
    }
}
