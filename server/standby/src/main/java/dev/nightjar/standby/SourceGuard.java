/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.remote.Endpoint;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.SourceMember.Responses;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the source after a promotion: keeps it fenced, reports what it has written nonetheless, and detects that it has
 * stopped. Not thread-safe, except for {@link #waitingFor}.
 */
final class SourceGuard {

    private static final Logger LOG = LoggerFactory.getLogger(SourceGuard.class);

    /** A source that is only restarted is back sooner. */
    private static final Duration STOPPED_AFTER = Duration.ofSeconds(10);

    private static final int CONNECT_TIMEOUT_MILLIS = 1000;
    private static final int MAX_KEYS = 10;
    private static final int MAX_KEY_BYTES = 200;

    private final StandbyLog log;
    private final Source source;
    private final List<String> endpoints;
    private @Nullable SourceMember member;
    private long aliveNanos = System.nanoTime();
    private volatile List<String> waitingFor;

    SourceGuard(StandbyLog log, Source source, List<String> endpoints) {
        this.log = log;
        this.source = source;
        this.endpoints = endpoints;
        waitingFor = Source.addresses(endpoints, log.state());
    }

    List<String> waitingFor() {
        return waitingFor;
    }

    /** Returns whether the last {@link #check} has reached the source. */
    boolean isResponding() {
        return member != null;
    }

    /** Looks at the source once. */
    void check() {
        try {
            if (member == null) {
                member = source.connect(log.status().getSourceClusterId());
            }
            guard(member);
            aliveNanos = System.nanoTime();
            waitingFor = Source.addresses(endpoints, log.state());
        } catch (RpcException | StandbyException e) {
            log.requireLeading();
            if (member != null) {
                member.close();
                member = null;
            }
            onUnavailable(StandbyException.of(e));
        }
    }

    private void guard(SourceMember current) {
        if (!Fence.holds(current, log.state())) {
            LOG.warn("the source accepts writes although this cluster has taken over; fencing it");
            Fence.raise(current, log.state());
        }
        if (!log.status().getFenced()) {
            List<String> urls = current.clientUrls();
            log.update(state -> state.clearMemberUrls()
                    .addAllMemberUrls(urls)
                    .getStatusBuilder()
                    .setFenced(true));
        }
        log.updateStatus(StandbyStatus.Builder::clearError);
        long revision = current.revision();
        StandbyStatus known = log.status();
        if (revision > known.getPromotedRevision()
                && (revision > known.getSourceRevision() || known.getConflict().isEmpty())) {
            String conflict = "this cluster lacks the source's revisions " + (known.getPromotedRevision() + 1) + " to "
                    + revision + ", which changed " + changedKeys(current, known.getPromotedRevision(), revision);
            LOG.atError().addKeyValue("error", conflict).log("the source has accepted writes that were not copied");
            log.updateStatus(status -> status.setConflict(conflict).setSourceRevision(revision));
        }
    }

    /** If the source has compacted the revisions, only the keys that still exist can be named. */
    private static String changedKeys(SourceMember member, long after, long last) {
        Set<ByteString> keys = new LinkedHashSet<>();
        try (Responses watch = member.watchFrom(after + 1)) {
            for (boolean more = true; more && keys.size() <= MAX_KEYS; ) {
                WatchResponse response = Rpc.parse(WatchResponse.parser(), watch.take(SourceMember.TIMEOUT));
                response.getEventsList().forEach(event -> keys.add(event.getKv().getKey()));
                more = !response.getCanceled()
                        && (response.getFragment()
                                || response.getEventsList().stream()
                                        .noneMatch(event -> event.getKv().getModRevision() >= last));
            }
        }
        if (keys.isEmpty()) {
            var range = RangeRequest.newBuilder()
                    .setKey(SourceMember.ZERO)
                    .setRangeEnd(SourceMember.ZERO)
                    .setMinModRevision(after + 1)
                    .setKeysOnly(true)
                    .setLimit(MAX_KEYS + 1);
            Rpc.join(member.startSlow(KVGrpc.getRangeMethod(), range.build()))
                    .getKvsList()
                    .forEach(kv -> keys.add(kv.getKey()));
        }
        return keys.isEmpty()
                ? "keys that it has compacted since"
                : keys.stream()
                        .limit(MAX_KEYS)
                        .map(key -> '"'
                                + key.substring(0, Math.min(key.size(), MAX_KEY_BYTES))
                                        .toStringUtf8()
                                        .replaceAll("\\p{Cc}", "?")
                                + '"')
                        .collect(Collectors.joining(", ", "", keys.size() > MAX_KEYS ? " and more" : ""));
    }

    /** A source that was lost before it could be fenced may come back with its writes enabled, so it is never left. */
    private void onUnavailable(StandbyException cause) {
        waitingFor = Source.addresses(endpoints, log.state()).stream()
                .filter(url -> !refuses(url))
                .toList();
        if (!waitingFor.isEmpty()) {
            aliveNanos = System.nanoTime();
        }
        if (log.status().getFenced() && System.nanoTime() - aliveNanos >= STOPPED_AFTER.toNanos()) {
            log.updateStatus(status -> status.setState(State.DETACHED).clearError());
            LOG.info("the source has stopped; its leases start their TTL");
        } else {
            log.updateStatus(status -> status.setError(waitingFor.isEmpty() ? "" : String.valueOf(cause.getMessage())));
        }
    }

    /** Only a refusal shows that no process listens. After a timeout, clients elsewhere may still reach it. */
    private static boolean refuses(String url) {
        try {
            Endpoint endpoint = Endpoint.parse(url, false);
            for (InetAddress address : InetAddress.getAllByName(endpoint.host())) {
                try (Socket socket = new Socket(java.net.Proxy.NO_PROXY)) {
                    socket.connect(new InetSocketAddress(address, endpoint.port()), CONNECT_TIMEOUT_MILLIS);
                    return false;
                } catch (ConnectException e) {
                    LOG.debug("{} refuses connections at {}", url, address);
                }
            }
            return true;
        } catch (IOException | IllegalArgumentException e) {
            return false;
        }
    }
}
