/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/** A member's {@link ProposalBatcher}s, one per {@link ProposalClass}. Thread-safe. */
final class ProposalQueues {

    private final Map<ProposalClass, ProposalBatcher> batchers = new EnumMap<>(ProposalClass.class);

    ProposalQueues(Function<ProposalClass, ProposalBatcher> factory) {
        for (ProposalClass each : ProposalClass.values()) {
            batchers.put(each, factory.apply(each));
        }
    }

    /** See {@link ProposalBatcher#submit}. */
    void submit(PendingWrite write) {
        Objects.requireNonNull(batchers.get(ProposalClass.of(write.type()))).submit(write);
    }

    /** Writes waiting for their result. */
    int pending() {
        return batchers.values().stream().mapToInt(ProposalBatcher::pending).sum();
    }

    /** Fails the writes that have been queued for longer than the limit. */
    void expire(long limitNanos) {
        batchers.values().forEach(batcher -> batcher.expire(limitNanos));
    }

    /** Fails queued and future writes. */
    void close() {
        batchers.values().forEach(ProposalBatcher::close);
    }
}
