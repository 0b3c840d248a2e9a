/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.AddressBook;
import dev.nightjar.server.peer.PeerObserver;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;

/** Counts what passes between this member and others. Any thread. */
public final class PeerMetrics implements PeerObserver {
    /** Whoever says to be a member and is in no list, so that strangers make no series of their own. */
    private static final String UNKNOWN = "unknown";

    private final Metrics metrics;
    private final MemberId self;
    private final AddressBook book;

    public PeerMetrics(Metrics metrics, MemberId self, AddressBook book) {
        this.metrics = metrics;
        this.self = self;
        this.book = book;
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
            sentBytes = metrics.peerBytesSent.labelValues(member);
            receivedBytes = metrics.peerBytesReceived.labelValues(member);
            sendFailures = metrics.peerSendFailures.labelValues(member);
            roundTrip = metrics.peerRoundTrip.labelValues(member);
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
            metrics.peerReceiveFailures.labelValues(member).inc();
        }

        @Override
        public void roundTrip(long nanos) {
            roundTrip.observe(Metrics.seconds(nanos));
        }

        @Override
        public void disconnected() {
            metrics.peerDisconnects.labelValues(self.toString(), member).inc();
        }
    }
}
