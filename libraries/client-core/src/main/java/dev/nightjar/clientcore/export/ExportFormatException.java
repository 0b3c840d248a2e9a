/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import java.io.Serial;

/** A mistake in an export file. The message starts with the line number, and the caller adds the name of the file. */
public final class ExportFormatException extends RuntimeException {
    @Serial
    private static final long serialVersionUID = 1L;

    public ExportFormatException(long line, String reason) {
        super("line " + line + ": " + reason);
    }

    /** Reports that two lines, given in any order, set the same key. */
    public static ExportFormatException duplicateKey(long line, long otherLine) {
        return new ExportFormatException(
                Math.max(line, otherLine), "the key is already set in line " + Math.min(line, otherLine));
    }
}
