/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.proposal;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/** A member's {@link ProposalBatcher}s, one per {@link ProposalClass}. Thread-safe. */
public final class ProposalQueues {

    private final Map<ProposalClass, ProposalBatcher> batchers = new EnumMap<>(ProposalClass.class);

    public ProposalQueues(Function<ProposalClass, ProposalBatcher> factory) {
        for (ProposalClass each : ProposalClass.values()) {
            batchers.put(each, factory.apply(each));
        }
    }

    /** See {@link ProposalBatcher#submit}. */
    public void submit(PendingWrite write) {
        Objects.requireNonNull(batchers.get(ProposalClass.of(write.type()))).submit(write);
    }

    /** Writes waiting for their result. */
    public int pending() {
        return batchers.values().stream().mapToInt(ProposalBatcher::pending).sum();
    }

    /** Fails the writes that have been queued for longer than the limit. */
    public void expire(long limitNanos) {
        batchers.values().forEach(batcher -> batcher.expire(limitNanos));
    }

    /** Fails queued and future writes. */
    public void close() {
        batchers.values().forEach(ProposalBatcher::close);
    }
}
