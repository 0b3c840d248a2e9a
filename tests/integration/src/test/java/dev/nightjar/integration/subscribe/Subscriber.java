/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.TextFormat;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A client that reads a subscription only when told to, and checks every response and its resulting copy. Each call has
 * its own connection with a small window, so the server soon notices that it is not read. Not thread-safe.
 */
final class Subscriber implements AutoCloseable {
    private static final int WINDOW_BYTES = 64 << 10;
    private static final Duration TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);

    private record Call(
            String endpoint,
            ManagedChannel channel,
            BlockingClientCall<?, SubscribeResponse> responses,
            StreamChecker checker) {}

    private final SubscribeRequest template;
    private final ClientCopy copy;
    private final Function<SubscribeRequest, StreamChecker> checkers;
    private final Supplier<String> endpoints;
    private final Set<Situation> situations;
    private @Nullable Call call;

    /**
     * @param endpoints supplies a member when a read finds no open call
     * @param situations receives the cases that occur
     */
    Subscriber(
            SubscribeRequest template,
            ClientCopy copy,
            Function<SubscribeRequest, StreamChecker> checkers,
            Supplier<String> endpoints,
            Set<Situation> situations) {
        this.template = template;
        this.copy = copy;
        this.checkers = checkers;
        this.endpoints = endpoints;
        this.situations = situations;
    }

    ClientCopy copy() {
        return copy;
    }

    boolean isConnectedTo(String endpoint) {
        return call != null && call.endpoint().equals(endpoint);
    }

    /** Cuts the current call, and resumes on the given member without waiting for a response. */
    void connect(String endpoint) {
        close();
        call = open(endpoint);
    }

    private Call open(String endpoint) {
        SubscribeRequest request =
                template.toBuilder().setResumeToken(copy.resumeToken()).build();
        ManagedChannel channel = NettyChannelBuilder.forTarget(endpoint)
                .usePlaintext()
                .flowControlWindow(WINDOW_BYTES)
                .build();
        return new Call(
                endpoint,
                channel,
                SubscriptionGrpc.newBlockingV2Stub(channel).subscribe(request),
                checkers.apply(request));
    }

    /** Reads until the stream is in the given phase. */
    void readUntil(StreamChecker.Phase phase) {
        readUntil(phase.toString(), () -> phase() == phase);
    }

    /** Reads until the copy is consistent at {@code revision}. */
    void readUntil(long revision) {
        readUntil(
                "revision " + revision,
                () -> phase() == StreamChecker.Phase.CONSISTENT && copy.resumeAfter() == revision);
    }

    /** Does not pause, because each read blocks until there is a response. */
    private void readUntil(String description, BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        while (!read(TIMEOUT) || !condition.getAsBoolean()) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new AssertionError("timed out waiting for " + description + " in " + this);
            }
        }
    }

    /** Reads and checks one response. Returns false if none arrives in time, or if the server ends the call. */
    @CanIgnoreReturnValue
    boolean read(Duration timeout) {
        Call current = call == null ? open(endpoints.get()) : call;
        call = current;
        try {
            SubscribeResponse response = current.responses().read(timeout.toNanos(), TimeUnit.NANOSECONDS);
            if (response == null) {
                throw new AssertionError("the stream completed normally");
            }
            boolean repeated = response.hasBookmark()
                    && phase() == StreamChecker.Phase.CONSISTENT
                    && response.getResumeRevision() == copy.resumeAfter();
            current.checker().accept(response);
            copy.accept(response);
            if (response.getResumeRevision() != 0 && !repeated) {
                current.checker().assertState(copy.entries(), response.getResumeRevision());
            }
            return true;
        } catch (StatusException e) {
            assertThat(e.getStatus().getCode())
                    .as("%s in %s", e, this)
                    .isIn(Status.Code.UNAVAILABLE, Status.Code.RESOURCE_EXHAUSTED);
            situations.add(Situation.ENDED_BY_SERVER);
            close();
            return false;
        } catch (TimeoutException e) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while reading a subscription", e);
        } catch (AssertionError e) {
            throw new AssertionError(this + ": " + e.getMessage(), e);
        }
    }

    private StreamChecker.Phase phase() {
        return call == null ? StreamChecker.Phase.START : call.checker().phase();
    }

    /** Cuts the current call, if any. The next read resumes. */
    @Override
    public void close() {
        if (phase() == StreamChecker.Phase.SNAPSHOT) {
            situations.add(Situation.CUT_IN_SNAPSHOT);
        } else if (phase() == StreamChecker.Phase.TRANSACTION) {
            situations.add(Situation.CUT_IN_TRANSACTION);
        }
        if (call != null) {
            call.channel().shutdownNow();
            call = null;
        }
        copy.onStreamEnd();
    }

    @Override
    public String toString() {
        return "%s from %s, {%s}"
                .formatted(
                        copy,
                        call == null ? "no member" : call.endpoint(),
                        TextFormat.printer().emittingSingleLine(true).printToString(template));
    }
}
