/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** A request to a peer failed. */
public final class PeerException extends Exception {
    private static final long serialVersionUID = 1;

    private final Reason reason;

    /** How far the request got. */
    public enum Reason {
        /** The request was not sent. */
        UNREACHABLE,
        /** The request was sent, but there was no response. It may have been executed. */
        LOST,
        /** The peer rejected the request; the message gives the reason. */
        REFUSED
    }

    public PeerException(Reason reason, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }

    /**
     * Returns the reason of a request's failure as passed to a completion stage, or null if it is no
     * {@code PeerException}.
     */
    public static @Nullable Reason reasonOf(@Nullable Throwable failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return cause instanceof PeerException e ? e.reason : null;
    }
}
