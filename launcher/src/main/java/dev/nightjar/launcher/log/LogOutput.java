/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Where lines go; each comes in one call. What cannot be written is lost, and the next line tries again: a full disk or
 * a journal that restarts must neither end the log nor the server. Called by one thread at a time.
 */
final class LogOutput extends OutputStream {

    /** Opens the real output, at first and after each failure. */
    @FunctionalInterface
    interface Opener {
        OutputStream open() throws IOException;
    }

    private final Opener opener;
    private @Nullable OutputStream stream;

    /** @throws IOException if it cannot be opened now */
    LogOutput(Opener opener) throws IOException {
        this.opener = opener;
        this.stream = opener.open();
    }

    /** For standard output or error, which stay open: once closed, nothing of the process could get there any more. */
    static LogOutput standard(FileDescriptor descriptor) throws IOException {
        OutputStream stream = new FileOutputStream(descriptor) {
            @Override
            public void close() {}
        };
        return new LogOutput(() -> stream);
    }

    static LogOutput file(Path path) throws IOException {
        return new LogOutput(() -> new LogFile(path));
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
        try {
            OutputStream open = stream;
            if (open == null) {
                open = opener.open();
                stream = open;
            }
            open.write(bytes, offset, length);
        } catch (IOException e) {
            close();
        }
    }

    @Override
    public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void close() {
        OutputStream open = stream;
        stream = null;
        if (open != null) {
            try {
                open.close();
            } catch (IOException e) {
                // there is nowhere to tell it
            }
        }
    }
}
