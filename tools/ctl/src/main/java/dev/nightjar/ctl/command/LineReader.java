/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import com.google.protobuf.ByteString;
import dev.nightjar.base.UserInput;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/** Reads standard input line by line as {@link RawText}. Not thread-safe. */
public final class LineReader {

    /** Well above the server's request size limit; bounds memory use on malformed input. */
    public static final int MAX_LINE_BYTES = 16 * 1024 * 1024;

    private final InputStream in;
    private boolean isFirst = true;

    public LineReader(InputStream in) {
        this.in = new BufferedInputStream(in);
    }

    /**
     * Returns the next line without its newline, or null at end of input. A byte order mark before the first line is
     * dropped.
     *
     * @throws CtlException if reading fails or the line is too long
     */
    public @Nullable String readLine() {
        ByteString.Output line = ByteString.newOutput();
        try {
            for (int b = in.read(); b != '\n'; b = in.read()) {
                if (b < 0) {
                    if (line.size() == 0) {
                        return null;
                    }
                    break;
                }
                if (line.size() == MAX_LINE_BYTES) {
                    throw new CtlException(
                            ExitCode.INVALID_INPUT, "a line is longer than " + MAX_LINE_BYTES + " bytes");
                }
                line.write(b);
            }
        } catch (IOException e) {
            throw new CtlException(ExitCode.IO, "cannot read the input: " + e.getMessage(), e);
        }
        String text = RawText.of(line.toByteString());
        boolean hasMark = isFirst && text.startsWith(UserInput.BYTE_ORDER_MARK);
        isFirst = false;
        return hasMark ? text.substring(1) : text;
    }
}
