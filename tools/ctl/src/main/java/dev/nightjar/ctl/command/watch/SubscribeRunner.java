/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.api.v1.SubscribeResponse;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.ConnectionOptions;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.Endpoint;
import dev.nightjar.ctl.client.ExitCode;
import dev.nightjar.ctl.client.RpcErrors;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.rpc.Credentials.Password;
import dev.nightjar.rpc.Errors;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * Keeps a subscription open on the command thread.
 *
 * <p>Each stream has its own connection, which logs in again and tries the endpoints in a rotated order. A shared
 * channel would stay with a member that is reachable but has no leader.
 */
final class SubscribeRunner {

    private static final Duration MIN_BACKOFF = Duration.ofMillis(100);
    private static final Duration MAX_BACKOFF = Duration.ofSeconds(3);

    private final ConnectionOptions options;
    private final SubscriptionCursor cursor;
    private final Console console;

    private Duration backoff = MIN_BACKOFF;

    /** The error that was last reported, or empty if a response has arrived since. */
    private String reportedError = "";

    SubscribeRunner(ConnectionOptions options, SubscriptionCursor cursor, Console console) {
        this.options = options;
        this.cursor = cursor;
        this.console = console;
    }

    /**
     * Passes each response to {@code output}, without duplicates. Never returns normally.
     *
     * @throws CtlException on an error that a retry cannot resolve
     */
    void run(Consumer<SubscribeResponse> output) {
        List<Endpoint> endpoints = new ArrayList<>(options.endpoints());
        while (true) {
            Status status = stream(options.withEndpoints(List.copyOf(endpoints)), output);
            checkRetryable(status);
            report(describe(status));
            console.pause().accept(backoff);
            backoff = Collections.min(List.of(backoff.multipliedBy(2), MAX_BACKOFF));
            Collections.rotate(endpoints, -1);
        }
    }

    /** Reads one stream, and returns the status that ended it. */
    private Status stream(ConnectionOptions attempt, Consumer<SubscribeResponse> output) {
        try (Connection connection = Connection.open(attempt)) {
            BlockingClientCall<?, SubscribeResponse> call =
                    connection.subscriptions().subscribe(cursor.resume());
            SubscribeResponse response = call.read(attempt.commandTimeout().toNanos(), TimeUnit.NANOSECONDS);
            for (; response != null; response = call.read()) {
                onResponse();
                cursor.advance(response).ifPresent(output);
            }
            return Status.UNAVAILABLE.withDescription("the server ended the stream");
        } catch (StatusException e) {
            return e.getStatus();
        } catch (TimeoutException e) {
            return Status.DEADLINE_EXCEEDED.withCause(e);
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } catch (CtlException e) {
            if (e.getCause() instanceof StatusRuntimeException login && isTransient(login.getStatus())) {
                return login.getStatus();
            }
            throw e;
        }
    }

    private void checkRetryable(Status status) {
        if (status.getCode() == Status.Code.UNIMPLEMENTED) {
            throw new CtlException(
                    ExitCode.ERROR,
                    "the server does not support subscriptions, which are a Nightjar extension; with etcd, use get and watch");
        }
        if (!isTransient(status) && !(Errors.isStaleToken(status) && options.credentials() instanceof Password)) {
            throw RpcErrors.failure(status.asException());
        }
    }

    private static boolean isTransient(Status status) {
        return RpcErrors.isUnavailable(status)
                || RpcErrors.isStreamFailure(status)
                || status.getCode() == Status.Code.RESOURCE_EXHAUSTED;
    }

    /** gRPC describes a refused connection and a failed TLS handshake alike, as "io exception". */
    private static String describe(Status status) {
        Throwable cause = status.getCause();
        return RpcErrors.format(status)
                + (cause == null || cause.getMessage() == null ? "" : ": " + cause.getMessage());
    }

    private void onResponse() {
        backoff = MIN_BACKOFF;
        if (!reportedError.isEmpty()) {
            reportedError = "";
            printNotice("subscription connected");
        }
    }

    private void report(String error) {
        if (!error.equals(reportedError)) {
            reportedError = error;
            printNotice("subscription failed (" + error + "); retrying");
        }
    }

    private void printNotice(String text) {
        console.err().print(text + "\n");
        console.err().flush();
    }
}
