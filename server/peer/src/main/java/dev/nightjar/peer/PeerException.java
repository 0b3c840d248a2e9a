/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import io.netty.handler.codec.DecoderException;
import java.util.concurrent.CompletionException;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** A request to a peer failed. */
public final class PeerException extends Exception {
    private static final long serialVersionUID = 1;

    /** The alert for a rejected certificate, as either TLS provider words it. */
    private static final Pattern BAD_CERTIFICATE_ALERT =
            Pattern.compile("(?i)alert(?:: |_)(?:certificate_unknown|bad_certificate)");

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

    /** Describes a failed connection by the most telling of its causes, in etcd's words where it has any. */
    static PeerException unreachable(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null && !isDescriptive(cause)) {
            cause = cause.getCause();
        }
        String text = String.valueOf(cause.getMessage());
        boolean badCertificate = BAD_CERTIFICATE_ALERT.matcher(text).find();
        return new PeerException(
                Reason.UNREACHABLE, badCertificate ? "remote error: tls: bad certificate" : text, failure);
    }

    /** Returns whether an exception has a useful message of its own, rather than only wrapping its cause. */
    private static boolean isDescriptive(Throwable cause) {
        return !(cause instanceof DecoderException) && !(cause instanceof SSLException) && cause.getMessage() != null;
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
