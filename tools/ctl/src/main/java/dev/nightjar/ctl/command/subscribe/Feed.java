/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.proto.v1.Changes;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Delivers a subscription to a sink on background threads, and waits for the server for as long as it takes. Thread-safe.
 */
final class Feed implements AutoCloseable {

    private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

    /** Is called by one thread at a time. */
    interface Sink {
        /** Takes the next response. While this blocks, no further ones are read. */
        void accept(SubscribeResponse response) throws IOException, InterruptedException;

        /** Takes back the responses since the last position, if that is possible, and returns whether it was. */
        boolean rollBack() throws IOException;

        /** Takes the error that has ended the subscription. */
        void fail(RuntimeException error);
    }

    private final JavaClient client;
    private final Subscription subscription;
    private final Sink sink;
    private final Console console;
    private final AtomicBoolean lost = new AtomicBoolean();
    private volatile boolean closed;

    /** Where the next stream starts. */
    private volatile String token = "";

    /** Whether the sink has a part of a transaction or of a snapshot. */
    private volatile boolean partial;

    Feed(ConnectionOptions options, Subscription subscription, Sink sink, Console console) {
        this.subscription = subscription;
        this.sink = sink;
        this.console = console;
        client = new JavaClient(options, this::reportConnection);
    }

    private void reportConnection(boolean connected) {
        if (lost.getAndSet(!connected) == connected && !closed) {
            console.notice(connected ? "subscription connected" : "subscription interrupted; reconnecting");
        }
    }

    /**
     * Starts after {@code from}, or with a snapshot if that is empty.
     *
     * @param newest a token at or after {@code from}; the sink gets a reset unless both are in the cluster's history
     */
    void start(String from, String newest) {
        token = from;
        Thread.ofPlatform().daemon().name("nightjar-subscription").start(() -> {
            try {
                run(newest);
            } catch (RuntimeException e) {
                sink.fail(e);
            } catch (Error e) { // the command must not wait forever
                sink.fail(new CtlException(ExitCode.ERROR, "the subscription failed: " + e, e));
                throw e;
            }
        });
    }

    private void run(String newest) {
        boolean probing = !newest.equals(token);
        while (!closed) {
            Receiver receiver = new Receiver(probing);
            client.store()
                    .subscribe(subscription.withResumeToken(probing ? newest : token))
                    .subscribe(receiver);
            Optional<RuntimeException> error = receiver.end.join();
            probing &= !receiver.started;
            if (error.isEmpty() || closed) {
                continue;
            }
            if (!(error.get() instanceof UnavailableException) || receiver.started) {
                throw error.get();
            }
            if (!lost.getAndSet(true)) {
                console.notice("subscription failed (" + error.get().getMessage() + "); retrying");
            }
            console.pause().accept(RETRY_DELAY);
        }
    }

    @Override
    public void close() {
        closed = true;
        client.close();
    }

    private static SubscribeResponse response(SubscriptionMessage message) {
        SubscribeResponse.Builder response = SubscribeResponse.newBuilder()
                .setResumeRevision(message.resumeRevision().orElse(0))
                .setResumeToken(message.resumeToken());
        switch (message) {
            case SubscriptionMessage.Reset reset ->
                response.getResetBuilder()
                        .setReason(Reset.Reason.valueOf(reset.reason().name()));
            case SubscriptionMessage.SnapshotChunk chunk ->
                response.getSnapshotBuilder()
                        .addAllKvs(chunk.entries().stream().map(Feed::message).toList());
            case SubscriptionMessage.Synced _ -> response.getSyncedBuilder();
            case SubscriptionMessage.Bookmark _ -> response.getBookmarkBuilder();
            case SubscriptionMessage.Changes changes -> {
                Changes.Builder events = response.getChangesBuilder();
                for (var event : changes.events()) {
                    var added = events.addEventsBuilder()
                            .setType(Event.Type.valueOf(event.type().name()))
                            .setKv(message(event.entry()));
                    event.previous().ifPresent(previous -> added.setPrevKv(message(previous)));
                }
            }
        }
        return response.build();
    }

    private static KeyValue message(dev.nightjar.KeyValue entry) {
        return KeyValue.newBuilder()
                .setKey(JavaClient.bytes(entry.key()))
                .setValue(JavaClient.bytes(entry.value()))
                .setCreateRevision(entry.createRevision())
                .setModRevision(entry.modRevision())
                .setVersion(entry.version())
                .setLease(entry.leaseId())
                .build();
    }

    /** Receives one stream. */
    private final class Receiver implements Flow.Subscriber<SubscriptionMessage> {
        /** Empty if another stream should follow at once. */
        private final CompletableFuture<Optional<RuntimeException>> end = new CompletableFuture<>();

        private final boolean probing;
        private volatile Runnable cancel = () -> {};
        private volatile boolean started;

        Receiver(boolean probing) {
            this.probing = probing;
        }

        @Override
        public void onSubscribe(Flow.Subscription stream) {
            cancel = stream::cancel;
            stream.request(Long.MAX_VALUE);
        }

        @Override
        public void onNext(SubscriptionMessage message) {
            try {
                if (!end.isDone()) {
                    deliver(message);
                }
            } catch (IOException e) {
                finish(new CtlException(ExitCode.IO, FileErrors.describe(e), e));
            } catch (InterruptedException e) {
                finish(CtlException.interrupted(e));
            } catch (RuntimeException e) { // such as a closed pipe
                finish(e);
            }
        }

        private void deliver(SubscriptionMessage message) throws IOException, InterruptedException {
            boolean first = !started;
            started = true;
            if (first && probing && !(message instanceof SubscriptionMessage.Reset)) {
                finish(null);
                return;
            }
            // The client starts again from nothing if a connection fails within a transaction. That would replace
            // changes that are still in the history with a snapshot.
            if (message instanceof SubscriptionMessage.Reset(var reason)
                    && reason == SubscriptionMessage.Reset.Reason.INITIAL
                    && partial
                    && !token.isEmpty()
                    && sink.rollBack()) {
                partial = false;
                finish(null);
                return;
            }
            sink.accept(response(message));
            partial = message.resumeToken().isEmpty();
            if (!partial || message instanceof SubscriptionMessage.Reset) {
                token = message.resumeToken();
            }
        }

        private void finish(@Nullable RuntimeException error) {
            cancel.run();
            end.complete(Optional.ofNullable(error));
        }

        @Override
        public void onError(Throwable failure) {
            end.complete(Optional.of((RuntimeException) failure));
        }

        @Override
        public void onComplete() {}
    }
}
