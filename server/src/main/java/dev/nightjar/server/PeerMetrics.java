/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.metrics.NetworkMetrics;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.peer.AddressBook;
import dev.nightjar.server.peer.PeerObserver;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Counts what passes between this member and others. Any thread. */
final class PeerMetrics implements PeerObserver {
    /** Whoever says to be a member and is in no list, so that strangers make no series of their own. */
    private static final String UNKNOWN = "unknown";

    private final NetworkMetrics metrics;
    private final MemberId self;
    private final AddressBook book;

    PeerMetrics(NetworkMetrics metrics, MemberId self, AddressBook book) {
        this.metrics = metrics;
        this.self = self;
        this.book = book;
    }

    /** Shows who is a member, and to whom there is a connection. */
    static void show(NetworkMetrics metrics, Node node) {
        MemberId self = node.identity().memberId();
        metrics.known.follow(self.toString(), () -> members(node, _ -> true));
        metrics.active.follow(self.toString(), () -> members(node, member -> node.connectedSinceNanos(member) != 0));
    }

    private static Set<String> members(Node node, Predicate<MemberId> condition) {
        return node.members().all().stream()
                .map(member -> new MemberId(member.getID()))
                .filter(condition)
                .map(MemberId::toString)
                .collect(Collectors.toSet());
    }

    @Override
    public Traffic with(MemberId member) {
        return new Counts(member.equals(self) || book.members().containsKey(member) ? member.toString() : UNKNOWN);
    }

    /** The series of one member. */
    private final class Counts implements Traffic {
        private final String member;
        private final CounterDataPoint sentBytes;
        private final CounterDataPoint receivedBytes;
        private final CounterDataPoint sendFailures;
        private final DistributionDataPoint roundTrip;

        Counts(String member) {
            this.member = member;
            sentBytes = metrics.sentBytes.labelValues(member);
            receivedBytes = metrics.receivedBytes.labelValues(member);
            sendFailures = metrics.sendFailures.labelValues(member);
            roundTrip = metrics.roundTrip.labelValues(member);
        }

        @Override
        public void sent(int bytes) {
            sentBytes.inc(bytes);
        }

        @Override
        public void received(int bytes) {
            receivedBytes.inc(bytes);
        }

        @Override
        public void sendFailed() {
            sendFailures.inc();
        }

        @Override
        public void receiveFailed() {
            metrics.receiveFailures.labelValues(member).inc();
        }

        @Override
        public void roundTrip(long nanos) {
            roundTrip.observe(Metrics.seconds(nanos));
        }

        @Override
        public void disconnected() {
            metrics.disconnections.labelValues(self.toString(), member).inc();
        }
    }
}
