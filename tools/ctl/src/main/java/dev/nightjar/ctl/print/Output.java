/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.io.BufferedWriter;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;

/** Writes UTF-8 text and raw bytes to standard output and standard error. */
public final class Output {

    /** A failed write shows only in a flush, and each further write would try again. */
    private static final int FLUSH_INTERVAL_BYTES = 64 << 10;

    private final PrintStream out;
    private final PrintStream err;
    private long uncheckedBytes;

    public Output(PrintStream out, PrintStream err) {
        this.out = out;
        this.err = err;
    }

    public void line(String text) {
        bytes(text.getBytes(StandardCharsets.UTF_8));
        out.write('\n');
    }

    void line(ByteString bytes) {
        raw(bytes);
        out.write('\n');
    }

    /** Writes bytes without a trailing newline. */
    void raw(ByteString bytes) {
        try {
            bytes.writeTo(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        written(bytes.size());
    }

    /** Returns a buffered writer to standard output, for text of any length. The caller must flush it. */
    Writer writer() {
        OutputStream counting = new FilterOutputStream(out) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                out.write(bytes, offset, length);
                written(length);
            }
        };
        return new BufferedWriter(new OutputStreamWriter(counting, StandardCharsets.UTF_8));
    }

    void errorLine(String text) {
        byte[] utf8 = (text + "\n").getBytes(StandardCharsets.UTF_8);
        err.write(utf8, 0, utf8.length);
    }

    /**
     * Flushes standard output.
     *
     * @throws CtlException if a write has failed, for example on a closed pipe
     */
    public void flush() {
        if (out.checkError()) {
            throw new CtlException(ExitCode.IO, "cannot write to standard output");
        }
    }

    private void bytes(byte[] bytes) {
        out.write(bytes, 0, bytes.length);
        written(bytes.length);
    }

    private void written(int bytes) {
        uncheckedBytes += bytes;
        if (uncheckedBytes >= FLUSH_INTERVAL_BYTES) {
            uncheckedBytes = 0;
            flush();
        }
    }
}
