/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.AddressBook;
import dev.nightjar.peer.PeerObserver;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Records traffic per peer. The series of a removed member end when the next member joins. Thread-safe. */
public final class PeerMetrics implements PeerObserver {
    /** The label for IDs that are not in the cluster, so that unknown senders cannot create series. */
    private static final String UNKNOWN = "unknown";

    private final Metrics metrics;
    private final MemberId localId;
    private final AddressBook addresses;
    private final Set<MemberId> labeled = ConcurrentHashMap.newKeySet();

    public PeerMetrics(Metrics metrics, MemberId localId, AddressBook addresses) {
        this.metrics = metrics;
        this.localId = localId;
        this.addresses = addresses;
    }

    @Override
    public Traffic forPeer(MemberId member) {
        if (!member.equals(localId) && !addresses.members().containsKey(member)) {
            return new PeerSeries(UNKNOWN);
        }
        if (labeled.add(member)) {
            labeled.stream().filter(addresses::isRemoved).toList().forEach(this::removeSeries);
        }
        return new PeerSeries(member.toString());
    }

    private void removeSeries(MemberId removed) {
        labeled.remove(removed);
        String member = removed.toString();
        metrics.peerBytesSent.remove(member);
        metrics.peerBytesReceived.remove(member);
        metrics.peerSendFailures.remove(member);
        metrics.peerReceiveFailures.remove(member);
        metrics.peerRoundTrip.remove(member);
        metrics.peerDisconnects.remove(localId.toString(), member);
    }

    /** The series of one member. */
    private final class PeerSeries implements Traffic {
        private final String member;
        private final CounterDataPoint sentBytes;
        private final CounterDataPoint receivedBytes;
        private final CounterDataPoint sendFailures;
        private final DistributionDataPoint roundTrip;

        PeerSeries(String member) {
            this.member = member;
            sentBytes = metrics.peerBytesSent.labelValues(member);
            receivedBytes = metrics.peerBytesReceived.labelValues(member);
            sendFailures = metrics.peerSendFailures.labelValues(member);
            roundTrip = metrics.peerRoundTrip.labelValues(member);
        }

        @Override
        public void onSent(int bytes) {
            sentBytes.inc(bytes);
        }

        @Override
        public void onReceived(int bytes) {
            receivedBytes.inc(bytes);
        }

        @Override
        public void onSendFailure() {
            sendFailures.inc();
        }

        @Override
        public void onReceiveFailure() {
            metrics.peerReceiveFailures.labelValues(member).inc();
        }

        @Override
        public void onRoundTrip(long nanos) {
            roundTrip.observe(Metrics.seconds(nanos));
        }

        @Override
        public void onDisconnect() {
            metrics.peerDisconnects.labelValues(localId.toString(), member).inc();
        }
    }
}
