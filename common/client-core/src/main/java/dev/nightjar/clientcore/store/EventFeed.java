/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import com.google.protobuf.ByteString;
import dev.nightjar.Event;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Changes;
import dev.nightjar.SubscriptionMessage.Reset;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A subscription without snapshots, for a reader that acts on each event at once. Needs Nightjar. Not thread-safe, and ends
 * with its client.
 *
 * <p>Such a reader cannot drop a partial transaction, so the feed resumes from the last token, and skips what is repeated.
 */
public final class EventFeed {
    private final Messages messages = new Messages(ByteString.EMPTY);
    private final Semaphore changed = new Semaphore(0);
    private final SubscribeRequest.Builder request;
    private final Consumer<String> onInterrupted;
    private final Source<SubscriptionMessage> source;
    private @Nullable Call call;

    /** The number of events that were delivered since the resume token. */
    private long uncommitted;

    /** The number of those events that the current stream has yet to repeat. */
    private long toSkip;

    /**
     * Waits for a member, and subscribes to the changes after a revision.
     *
     * @param onInterrupted receives the error of a stream before the feed resumes, on the reader's thread
     */
    public EventFeed(Rpc rpc, Subscription subscription, long afterRevision, Consumer<String> onInterrupted) {
        this.onInterrupted = onInterrupted;
        request = messages.subscribe(subscription).toBuilder().setChangesAfter(afterRevision);
        Rpc patient = new Rpc(rpc.router(), rpc.threads(), Duration.ofNanos(Long.MAX_VALUE));
        source = new ResumingSubscription(rpc, open(patient), "", token -> open(rpc));
        source.onChange(changed::release);
    }

    private Source<SubscriptionMessage> open(Rpc rpc) {
        Status error = call == null ? null : call.status();
        call = null;
        if (error != null && !Errors.isAuthError(error)) {
            onInterrupted.accept(Errors.text(error));
        }
        Rpc.Response first =
                rpc.call(Request.of(SubscriptionGrpc.getSubscribeMethod(), request.build(), Request.Kind.STREAM, true)
                        .withMaxSilence(Duration.ofMillis(request.getBookmarkIntervalMs())));
        call = first.call();
        toSkip = uncommitted;
        return new SubscribeSource(first.call(), messages, messages.subscriptionMessage(first.message()));
    }

    /**
     * Waits for the next message. Changes may be missing after a reset that is not {@code INITIAL}.
     *
     * @throws dev.nightjar.NightjarException if the feed cannot continue
     */
    public SubscriptionMessage take() throws InterruptedException {
        while (true) {
            changed.drainPermits();
            SubscriptionMessage message = source.poll();
            if (message != null) {
                return accept(message);
            }
            changed.acquire();
        }
    }

    /** Returns whether only a part of the last transaction has been delivered. */
    public boolean isWithinTransaction() {
        return uncommitted > 0;
    }

    private SubscriptionMessage accept(SubscriptionMessage message) {
        SubscriptionMessage result = message;
        if (message instanceof Reset reset && reset.reason() != Reset.Reason.INITIAL) {
            uncommitted = 0;
            toSkip = 0;
        } else if (message instanceof Changes changes) {
            int repeated = (int) Math.min(toSkip, changes.events().size());
            List<Event> fresh =
                    changes.events().subList(repeated, changes.events().size());
            toSkip -= repeated;
            uncommitted += fresh.size();
            result = new Changes(fresh, changes.resumeRevision(), changes.resumeToken());
        }
        if (message.resumeRevision().isPresent()) {
            request.setResumeToken(message.resumeToken());
            uncommitted = toSkip;
        }
        return result;
    }
}
