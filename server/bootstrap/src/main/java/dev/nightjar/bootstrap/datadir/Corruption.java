/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Recognizes failures that are caused by corrupt files of the store or the Raft log. */
public final class Corruption {
    public static final String REMEDY =
            "remove this member and add it again with an empty data directory, or restore a backup if it"
                    + " is the only member; see docs/operating/disk-problems.md";

    private Corruption() {}

    /** Returns the cause that names the corrupt file and offset, or null if there is none. */
    public static @Nullable IOException find(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof CorruptStoreException || cause instanceof LogCorruptException) {
                return (IOException) cause;
            }
        }
        return null;
    }

    /** Returns the failure's message, followed by the remedy if corruption caused it and the message has none. */
    public static String describe(Throwable failure) {
        boolean needsRemedy = find(failure) != null && !(failure instanceof MemberLostException);
        return failure.getMessage() + (needsRemedy ? "; " + REMEDY : "");
    }
}
