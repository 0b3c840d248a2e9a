/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.handshake;

import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.LostStateException;
import org.jspecify.annotations.Nullable;

/** Signals that a member has lost data and must be replaced. The message gives the cause and the remedy. */
public final class MemberLostException extends Exception {
    private static final long serialVersionUID = 1;

    private static final String REMEDY = ". A member that lost data must not vote under its old ID. Remove it"
            + " from the cluster (member remove), move its data directory and --wal-dir aside, add it again (member add)"
            + " and start it with --initial-cluster-state=existing. With --initial-cluster-state=auto, it is"
            + " enough to move the directories aside. If the cluster has no quorum without it, restore a"
            + " snapshot or start an intact member with --force-new-cluster";

    public MemberLostException(String reason, @Nullable Throwable cause) {
        super(withRemedy(reason), cause);
    }

    /** Appends the remedy to the description of a data loss. */
    public static String withRemedy(String reason) {
        return reason + REMEDY;
    }

    /** Wraps a failure of the log if it means that data was lost; returns any other failure unchanged. */
    public static Throwable wrapIfDataLoss(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof LostStateException || cause instanceof LogCorruptException) {
                return new MemberLostException(String.valueOf(failure.getMessage()), failure);
            }
        }
        return failure;
    }
}
