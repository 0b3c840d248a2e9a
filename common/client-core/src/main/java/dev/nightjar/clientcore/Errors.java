/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import dev.nightjar.AuthException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.NightjarException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.ResponseTooLargeException;
import dev.nightjar.UnavailableException;
import io.grpc.Status;
import java.io.IOException;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Classifies the errors of the etcd API, many of which differ only in their text, and converts them to the exceptions
 * of the public API. Stateless.
 */
public final class Errors {
    public static final Status SERVER_STOPPED = Status.UNAVAILABLE.withDescription("etcdserver: server stopped");
    public static final Status CLIENT_CLOSED = Status.UNAVAILABLE.withDescription("the client is closed");
    public static final Status WATCHER_BEHIND =
            Status.ABORTED.withDescription("the watcher is too slow for the stream that it shares with other watchers");
    public static final String COMPACTED = "etcdserver: mvcc: required revision has been compacted";
    public static final String FUTURE_REVISION = "etcdserver: mvcc: required revision is a future revision";
    public static final String NOT_FOR_LEARNERS = "etcdserver: rpc not supported for learner";
    public static final String NO_LEADER = "etcdserver: no leader";
    public static final String LEASE_NOT_FOUND = "etcdserver: requested lease not found";

    static final String TIMEOUT = "etcdserver: request timed out";
    static final String PERMISSION_DENIED = "etcdserver: permission denied";
    static final String INVALID_TOKEN = "etcdserver: invalid auth token";
    static final String AUTH_NOT_ENABLED = "etcdserver: authentication is not enabled";

    /** The store takes no more data until some is deleted, or it gets more disk space or memory. */
    private static final Pattern NO_SPACE =
            Pattern.compile("etcdserver: mvcc: database space exceeded|nightjar: not enough memory for .*");

    /** Temporary conditions under which a request is rejected before it has any effect. */
    private static final Set<String> TRY_AGAIN = Set.of(
            NO_LEADER,
            "etcdserver: too many requests",
            NOT_FOR_LEARNERS,
            "etcdserver: not capable",
            "etcdserver: unhealthy cluster",
            "etcdserver: re-configuration failed due to not enough started members",
            "not a primary lessor",
            "raft proposal dropped");

    private static final Set<String> STALE_TOKEN =
            Set.of(INVALID_TOKEN, "etcdserver: revision of auth store is old", "etcdserver: user name is empty");

    /** grpc-proxy passes on the server's errors without their code. These have had no effect. */
    private static final Pattern UNTYPED_REFUSAL = Pattern.compile("etcdserver: (key is not provided|key not found"
            + "|(value|lease) is provided|too many operations|duplicate key|request is too large|too large lease"
            + "|requested lease not found|permission denied|mvcc: (required revision|database space)).*");

    /** A server sends up to 2 GiB. A lower limit for sending is that of grpc-proxy, when it forwards a request. */
    private static final Pattern REQUEST_TOO_LARGE = Pattern.compile("received message larger than max"
            + "|send message larger than max (?!.* 2147483647)|HTTP status code 413");

    private static final String ABOVE_CLIENT_LIMIT = "exceeds maximum size";
    private static final Pattern RESPONSE_TOO_LARGE =
            Pattern.compile("send message larger than max .* 2147483647|does not fit into|" + ABOVE_CLIENT_LIMIT);

    /** etcd passes on errors of Go's contexts and network calls, as between a follower and its leader, without a code. */
    private static final Pattern UNTYPED_FAILURE =
            Pattern.compile("context (canceled|deadline)|timed out|leader changed|stopped|EOF|connection|lease: ");

    private static final Pattern GO_STATUS = Pattern.compile("rpc error: code = (\\w+) desc = (.*)");

    private static final class WatcherCanceled extends Exception {
        WatcherCanceled(String reason) {
            super(reason, null, false, false);
        }
    }

    private Errors() {}

    /** Returns the text of an error, which is never empty. */
    public static String text(Status status) {
        String description = status.getDescription();
        if (description == null || description.isEmpty()) {
            boolean hasCause = status.getCause() != null && cancelReason(status) == null;
            return status.getCode() + (hasCause ? ": " + status.getCause() : "");
        }
        return isFromProxy(status) ? description.lines().findFirst().orElseThrow() + " from a proxy" : description;
    }

    /** Returns whether the response was an HTTP error page. */
    public static boolean isFromProxy(Status status) {
        return status.getDescription() != null && status.getDescription().startsWith("HTTP status code");
    }

    /** Returns whether the same request may succeed later, or on another member. */
    public static boolean isTransient(Status status) {
        if (status.getCause() instanceof Error) {
            return false; // such as a response that does not fit into the heap
        }
        String text = text(status);
        return TRY_AGAIN.contains(text)
                || switch (status.getCode()) {
                    // OK: a server that shuts down may end a stream normally. INTERNAL: a stream was reset.
                    case OK, UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED -> true;
                    case INTERNAL ->
                        (status.getCause() != null && cancelReason(status) == null)
                                || text.contains("RST_STREAM")
                                || text.contains("end-of-stream")
                                || text.contains("GOAWAY");
                    case UNKNOWN ->
                        status.getCause() instanceof IOException
                                || UNTYPED_FAILURE.matcher(text).find();
                    case RESOURCE_EXHAUSTED ->
                        !isNoSpace(status) && !isRequestTooLarge(status) && !isResponseTooLarge(status);
                    default -> false;
                };
    }

    /** Returns whether the server has refused a request. Every other error may follow a write that was applied. */
    static boolean isRefusal(Status status) {
        return TRY_AGAIN.contains(text(status))
                || switch (status.getCode()) {
                    case INVALID_ARGUMENT,
                            NOT_FOUND,
                            FAILED_PRECONDITION,
                            OUT_OF_RANGE,
                            PERMISSION_DENIED,
                            UNAUTHENTICATED,
                            UNIMPLEMENTED -> true;
                    case RESOURCE_EXHAUSTED -> isNoSpace(status) || isRequestTooLarge(status);
                    case UNKNOWN ->
                        isStaleToken(status)
                                || isRequestTooLarge(status)
                                || UNTYPED_REFUSAL.matcher(text(status)).matches();
                    default -> false;
                };
    }

    private static boolean isNoSpace(Status status) {
        return NO_SPACE.matcher(text(status)).matches();
    }

    private static boolean isRequestTooLarge(Status status) {
        return REQUEST_TOO_LARGE.matcher(text(status)).find();
    }

    public static boolean isResponseTooLarge(Status status) {
        return RESPONSE_TOO_LARGE.matcher(text(status)).find();
    }

    public static boolean isStaleToken(Status status) {
        return STALE_TOKEN.contains(text(status));
    }

    static boolean needsLogin(Status status, String token) {
        return isStaleToken(status) || (token.isEmpty() && PERMISSION_DENIED.equals(text(status)));
    }

    /** Returns whether an error is about credentials or permissions. */
    public static boolean isAuthError(Status status) {
        return needsLogin(status, "")
                || text(status).contains("authentication failed")
                || status.getCode() == Status.Code.UNAUTHENTICATED
                || status.getCode() == Status.Code.PERMISSION_DENIED;
    }

    /** Returns whether an error only reports that the store was closed, which is not worth logging. */
    public static boolean isStopped(Throwable error) {
        return text(SERVER_STOPPED).equals(error.getMessage())
                || text(CLIENT_CLOSED).equals(error.getMessage());
    }

    /** Converts the cancel reason of a watcher, which is an error text or a whole status in the format of grpc-go. */
    public static Status ofCancelReason(String reason) {
        return parseCancelReason(reason).withCause(new WatcherCanceled(reason));
    }

    /** Returns the server's own words if the status is from {@link #ofCancelReason}, and otherwise null. */
    public static @Nullable String cancelReason(Status status) {
        return status.getCause() instanceof WatcherCanceled canceled ? canceled.getMessage() : null;
    }

    private static Status parseCancelReason(String reason) {
        Matcher status = GO_STATUS.matcher(reason);
        if (status.matches()) {
            for (Status.Code code : Status.Code.values()) {
                if (code.name().replace("_", "").equalsIgnoreCase(status.group(1))) {
                    return code.toStatus().withDescription(status.group(2));
                }
            }
        }
        boolean overloaded = reason.contains("memory") || reason.contains("too many");
        return (overloaded ? Status.RESOURCE_EXHAUSTED : Status.INVALID_ARGUMENT).withDescription(reason);
    }

    /** Converts the error of a request that had no effect. */
    public static NightjarException of(Status status) {
        String text = text(status);
        if (isAuthError(status)) {
            return new AuthException(text);
        }
        if (isTransient(status)) {
            return new UnavailableException(text, status.getCause());
        }
        if (isResponseTooLarge(status)) {
            return responseTooLarge(status, false);
        }
        if (isNoSpace(status)) {
            return new NoSpaceException(text);
        }
        if (text.equals(LEASE_NOT_FOUND)) {
            return new LeaseNotFoundException(text);
        }
        return isRefusal(status) ? new InvalidRequestException(text) : new NightjarException(text, status.getCause());
    }

    /** Only a request that has succeeded has a large response, so a write is known to have been executed. */
    static ResponseTooLargeException responseTooLarge(Status status, boolean write) {
        String text = text(status);
        return new ResponseTooLargeException((write
                        ? "the request was executed, but its result, including whether its conditions held, is lost: "
                        : "")
                + text
                + (text.contains(ABOVE_CLIENT_LIMIT) ? " (a response may take half of the heap)" : "")
                + "; read fewer entries at a time, with a scan or a limit, or add memory");
    }
}
