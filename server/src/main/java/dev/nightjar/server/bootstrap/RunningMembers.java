/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.bootstrap;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.InitialCluster.HostResolver;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.http.PeerFrontend;
import dev.nightjar.server.node.datadir.MemberLostException;
import dev.nightjar.server.security.tls.TlsEndpoint;
import dev.nightjar.server.security.tls.TlsFilesException;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.client.PageClient;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.ssl.SslContext;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What members that run tell on the page {@code /members} of their peer ports. Used by the thread that starts a server;
 * loaded only if there is somebody to ask.
 *
 * @param peer how this member reaches others
 */
record RunningMembers(ServerConfig.Peer peer) {
    private static final Logger LOG = LoggerFactory.getLogger(RunningMembers.class);

    /** Far more than any list of members has: the answer may come from anybody. */
    private static final int MOST_BYTES = 1 << 20;

    private static final int OK = 200;

    /**
     * @param id of the cluster
     * @param members ascending by id
     * @param isNightjar whether a Nightjar has answered
     */
    record Cluster(long id, List<Member> members, boolean isNightjar) {
        /** Refuses an ID that has served before, as a member without data is about to take it. */
        void requireNeverStarted(MemberId self) throws BootstrapException {
            if (members.stream()
                    .anyMatch(member -> member.getID() == self.value() && member.getClientURLsCount() > 0)) {
                throw new BootstrapException(MemberLostException.withInstructions(
                        "member " + self + " has already been bootstrapped, but its data directory is empty"));
            }
        }
    }

    /**
     * Asks one after another until there is an answer; null if nobody has one.
     *
     * @param limit how long each may take
     */
    @Nullable
    Cluster ask(List<ServerUrl> urls, Duration limit) throws BootstrapException {
        if (urls.isEmpty()) {
            return null;
        }
        SslContext tls = ServerUrl.firstSecure(urls) == null ? null : tls();
        EventLoops loops = EventLoops.create(1);
        try {
            PageClient client = new PageClient(loops, loops::runBlocking, MOST_BYTES);
            for (ServerUrl url : urls) {
                Cluster found = ask(client, url, url.scheme().secure() ? tls : null, limit);
                if (found != null) {
                    return found;
                }
            }
            return null;
        } finally {
            loops.close();
        }
    }

    /** Like {@link #ask}, but tries again for a while if nobody responds and some of the names do not resolve yet. */
    @Nullable
    Cluster askWhenResolved(List<ServerUrl> urls, Duration limit) throws BootstrapException {
        RetryingResolver retries = new RetryingResolver();
        List<ServerUrl> remaining = urls;
        while (true) {
            List<ServerUrl> unresolved = new ArrayList<>();
            for (ServerUrl url : remaining) {
                boolean resolves = url.scheme().local()
                        || !HostResolver.SYSTEM.addresses(url.host()).isEmpty();
                Cluster found = resolves ? ask(List.of(url), limit) : null;
                if (found != null) {
                    return found;
                }
                if (!resolves) {
                    unresolved.add(url);
                }
            }
            if (!retries.awaitRetry(unresolved.stream().map(ServerUrl::host).toList())) {
                return null;
            }
            remaining = unresolved;
        }
    }

    private SslContext tls() throws BootstrapException {
        try {
            return TlsEndpoint.openForPages(peer.links()).context();
        } catch (TlsFilesException e) {
            throw new BootstrapException(String.valueOf(e.getMessage()), e);
        }
    }

    private static @Nullable Cluster ask(PageClient client, ServerUrl url, @Nullable SslContext tls, Duration limit) {
        SocketAddress address = url.scheme().local()
                ? new DomainSocketAddress(url.socketPath())
                : InetSocketAddress.createUnresolved(url.host(), url.port());
        CompletableFuture<PageClient.Page> page = client.get(address, tls, "/members");
        try {
            return read(page.get(limit.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException | RuntimeException e) {
            // Also what the parser of the answer throws: the next member may do better.
            LOG.atWarn()
                    .addKeyValue("address", url + "/members")
                    .addKeyValue("error", String.valueOf(e.getCause() == null ? e : e.getCause()))
                    .log("failed to get cluster response");
        } finally {
            page.cancel(false);
        }
        return null;
    }

    private static Cluster read(PageClient.Page answer) {
        if (answer.status() != OK) {
            throw new IllegalArgumentException("status " + answer.status());
        }
        String id = answer.headers().get(PeerFrontend.CLUSTER_ID, "");
        List<Member> members = new ArrayList<>();
        for (JsonElement each : JsonParser.parseString(answer.body()).getAsJsonArray()) {
            members.add(member(each.getAsJsonObject()));
        }
        if (members.isEmpty()) {
            throw new IllegalArgumentException("no members");
        }
        return new Cluster(
                Long.parseUnsignedLong(id, 16), members, answer.headers().contains(PeerFrontend.NIGHTJAR_VERSION));
    }

    /** The other way round: {@link dev.nightjar.core.cluster.MemberJson}. */
    private static Member member(JsonObject json) {
        Member.Builder member = Member.newBuilder()
                .setID(json.get("id").getAsBigInteger().longValue())
                .addAllPeerURLs(texts(json, "peerURLs"))
                .addAllClientURLs(texts(json, "clientURLs"));
        if (json.has("isLearner")) {
            member.setIsLearner(json.get("isLearner").getAsBoolean());
        }
        if (json.has("name")) {
            member.setName(json.get("name").getAsString());
        }
        return member.build();
    }

    private static List<String> texts(JsonObject json, String name) {
        List<String> texts = new ArrayList<>();
        if (json.has(name)) {
            json.getAsJsonArray(name).forEach(text -> texts.add(text.getAsString()));
        }
        return texts;
    }
}
