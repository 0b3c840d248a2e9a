/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.AuthException;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.clientcore.Backoff;
import dev.nightjar.clientcore.Rpc;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens a subscription again after transient failures. Blocks its reader until that succeeds. */
final class ResumingSubscription implements Source<SubscriptionMessage> {
    private static final Logger LOG = LoggerFactory.getLogger(ResumingSubscription.class);

    private final Rpc rpc;
    private final Function<String, Source<SubscriptionMessage>> opener;
    private final Backoff backoff = new Backoff(20, 1000);

    private volatile Source<SubscriptionMessage> current;
    private volatile boolean closed;
    private Runnable listener = () -> {};

    /** Empty within a snapshot or a transaction, where only a reset makes the subscriber drop what it has staged. */
    private String resumeToken;

    ResumingSubscription(Rpc rpc, Messages messages, Subscription subscription) {
        this(
                rpc,
                SubscribeSource.open(rpc, messages, subscription, true),
                subscription.resumeToken(),
                token -> SubscribeSource.open(rpc, messages, subscription.withResumeToken(token), true));
    }

    /** @param opener opens the successor of a stream, given the resume token */
    ResumingSubscription(
            Rpc rpc,
            Source<SubscriptionMessage> first,
            String resumeToken,
            Function<String, Source<SubscriptionMessage>> opener) {
        this.rpc = rpc;
        this.opener = opener;
        this.resumeToken = resumeToken;
        current = first;
    }

    @Override
    public void onChange(Runnable newListener) {
        listener = newListener;
        current.onChange(newListener);
    }

    @Override
    public @Nullable SubscriptionMessage poll() {
        while (!closed) {
            try {
                SubscriptionMessage message = current.poll();
                if (message != null) {
                    resumeToken = message.resumeToken();
                }
                if (message instanceof SubscriptionMessage.Changes) {
                    backoff.reset();
                }
                return message;
            } catch (UnavailableException | AuthException e) { // a new login either helps or is rejected
                current.close();
                resume();
            }
        }
        current.close();
        return null;
    }

    private void resume() {
        try {
            while (!rpc.threads().awaitClose(backoff.nextMillis(rpc.scheduler().random())) && !closed) {
                try {
                    current = opener.apply(resumeToken);
                    current.onChange(listener);
                    return;
                } catch (UnavailableException e) {
                    LOG.debug("a subscription could not resume yet", e);
                }
            }
        } catch (InterruptedException e) {
            throw new UnavailableException("interrupted while resuming the subscription", e);
        }
        checkOpen();
    }

    @Override
    public void checkOpen() {
        rpc.threads().checkOpen();
    }

    @Override
    public void close() {
        closed = true;
        current.close();
    }
}
