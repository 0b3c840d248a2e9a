/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import java.io.Serial;

/** A mistake in an export file. The message starts with the position, and the caller adds the name of the file. */
public final class ExportFormatException extends RuntimeException {
    @Serial
    private static final long serialVersionUID = 1L;

    public ExportFormatException(long line, String reason) {
        this("line", line, reason);
    }

    /** @param unit what {@code position} counts, such as "line" or "entry" */
    public ExportFormatException(String unit, long position, String reason) {
        super(unit + " " + position + ": " + reason);
    }

    /** Reports that two lines, given in any order, set the same key. */
    public static ExportFormatException duplicateKey(long line, long otherLine) {
        return duplicateKey("line", line, otherLine);
    }

    /** Like {@link #duplicateKey(long, long)}, for positions in another unit. */
    public static ExportFormatException duplicateKey(String unit, long one, long other) {
        return new ExportFormatException(
                unit, Math.max(one, other), "the key is already set in " + unit + " " + Math.min(one, other));
    }
}
