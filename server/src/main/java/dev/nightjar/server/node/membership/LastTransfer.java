/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.membership;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands leadership over before a member stops, so that the others need no election. Used by the thread that stops it.
 *
 * @param connectedSince of a member, as in {@code Node.connectedSinceNanos}
 * @param limit how long the stop may take longer for this
 */
public record LastTransfer(
        Consensus consensus, MemberId self, ToLongFunction<MemberId> connectedSince, Duration limit) {
    private static final Logger LOG = LoggerFactory.getLogger(LastTransfer.class);

    /** Waits until another member leads, if this one does and there is another; not for longer than the limit. */
    public void make() {
        if (!consensus.status().leading()) {
            return;
        }
        long now = System.nanoTime();
        Optional<MemberId> steadiest = consensus.membership().members().voters().stream()
                .filter(voter -> !voter.equals(self) && connectedSince.applyAsLong(voter) != 0)
                .max(Comparator.comparingLong(voter -> now - connectedSince.applyAsLong(voter)));
        if (steadiest.isEmpty()) {
            return;
        }
        MemberId target = steadiest.get();
        try {
            consensus.transferLeadership(target).get(limit.toMillis(), TimeUnit.MILLISECONDS);
            LOG.atInfo()
                    .addKeyValue("local-member-id", self.toString())
                    .addKeyValue("transferee-member-id", target.toString())
                    .log("leadership transfer finished");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            LOG.atWarn()
                    .addKeyValue("local-member-id", self.toString())
                    .addKeyValue("transferee-member-id", target.toString())
                    .addKeyValue("error", String.valueOf(e.getMessage()))
                    .log("leadership transfer failed");
        }
    }
}
