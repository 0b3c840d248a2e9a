/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.TlsConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import dev.nightjar.wire.HttpExchange;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.QueryStringEncoder;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The HTTP messages of {@code --initial-cluster-state=auto} on the peer port.
 *
 * <pre>
 *   GET /members?probe=SENDER_ID (empty if it has none)
 *     200, members, LEADER    a member with a quorum; the list is current, and so is REMOVED
 *     200, members, APPLIED   a member without a quorum; etcd sends no history
 *     503, EMPTY, NONCE       an empty member, with OTHER_DATA and REMOVED_DATA if its volume has such
 *   POST /join?name=&amp;url=&amp;replica=&amp;token=&amp;cluster=&amp;nonce=
 *     200, new member ID      the leader has added the sender as a learner
 *     other, reason           the sender tries again
 * </pre>
 */
public final class JoinProtocol {
    public static final String PROBE = "/members?probe=";
    public static final String JOIN = "/join";

    /** The leader's ID. */
    public static final String LEADER = "X-Nightjar-Leader";

    /** The ID of the responding member. */
    public static final String MEMBER = "X-Nightjar-Member";

    /** Whether the cluster has removed the sender, as opposed to never having known it. */
    public static final String REMOVED = "X-Nightjar-Removed";

    /** The {@link #fingerprint} of an empty member. */
    static final String EMPTY = "X-Nightjar-Empty";

    /** Identifies the process of an empty member. */
    static final String NONCE = "X-Nightjar-Nonce";

    /** The term, index and revision that a member has applied, and three numbers for each epoch, separated by spaces. */
    public static final String APPLIED = "X-Nightjar-Applied";

    private static final String OTHER_DATA = "X-Nightjar-Other-Data";
    private static final String REMOVED_DATA = "X-Nightjar-Removed-Data";

    private JoinProtocol() {}

    static Map<String, String> encodeEmpty(PeerState.Empty empty) {
        return Map.of(
                EMPTY, empty.fingerprint(),
                NONCE, empty.nonce(),
                OTHER_DATA, URLEncoder.encode(empty.otherData(), StandardCharsets.UTF_8),
                REMOVED_DATA, URLEncoder.encode(empty.removedData(), StandardCharsets.UTF_8));
    }

    static PeerState.Empty decodeEmpty(HttpHeaders headers) {
        return new PeerState.Empty(
                headers.get(EMPTY, ""),
                headers.get(NONCE, ""),
                URLDecoder.decode(headers.get(OTHER_DATA, ""), StandardCharsets.UTF_8),
                URLDecoder.decode(headers.get(REMOVED_DATA, ""), StandardCharsets.UTF_8));
    }

    public static String encodeApplied(History history) {
        StringBuilder text = new StringBuilder(history.term() + " " + history.index() + " " + history.revision());
        history.epochs()
                .forEach(epoch -> text.append(" " + epoch.id() + " " + epoch.index() + " " + epoch.startRevision()));
        return text.toString();
    }

    static History decodeApplied(HttpHeaders headers) {
        long[] numbers = Stream.of(headers.get(APPLIED, "0 0 0").split(" ", -1))
                .mapToLong(Long::parseLong)
                .toArray();
        List<History.Epoch> epochs = IntStream.range(1, numbers.length / 3)
                .mapToObj(i -> new History.Epoch(numbers[3 * i], numbers[3 * i + 1], numbers[3 * i + 2]))
                .toList();
        return new History(epochs, numbers[0], numbers[1], numbers[2]);
    }

    /** Digests a member's name and flags. Members that disagree on them could each bootstrap a cluster. */
    static String fingerprint(InitialCluster cluster, String name) {
        return MemberIds.memberId(List.of(), String.join("\n", name, cluster.text(), cluster.token()))
                .toString();
    }

    public static void respond(HttpExchange exchange, int status, String text, Map<String, String> headers) {
        exchange.respond(status, "text/plain; charset=utf-8", text.getBytes(StandardCharsets.UTF_8), headers);
    }

    /** An empty member's request to be added. */
    public record Request(
            String name, List<ServerUrl> urls, boolean replica, String token, long clusterId, String nonce) {
        private static final int MAX_URLS = 16;

        String encode() {
            QueryStringEncoder target = new QueryStringEncoder(JOIN);
            target.addParam("name", name);
            urls.forEach(url -> target.addParam("url", url.toString()));
            target.addParam("replica", Boolean.toString(replica));
            target.addParam("token", token);
            target.addParam("cluster", Long.toHexString(clusterId));
            target.addParam("nonce", nonce);
            return target.toString();
        }

        public static Request decode(Map<String, List<String>> query) throws BootstrapException {
            UnaryOperator<String> value =
                    key -> query.getOrDefault(key, List.of("")).getFirst();
            List<String> urls = query.getOrDefault("url", List.of());
            if (value.apply("name").isEmpty() || urls.isEmpty() || urls.size() > MAX_URLS) {
                throw new BootstrapException("a member needs a name, and from 1 to " + MAX_URLS + " peer URLs");
            }
            try {
                return new Request(
                        value.apply("name"),
                        ServerUrl.parseAll(urls),
                        Boolean.parseBoolean(value.apply("replica")),
                        value.apply("token"),
                        Long.parseUnsignedLong(value.apply("cluster"), 16),
                        value.apply("nonce"));
            } catch (ConfigException | NumberFormatException e) {
                throw new BootstrapException("malformed request: " + e.getMessage(), e);
            }
        }

        public Member toLearner(MemberId id) {
            return Member.newBuilder()
                    .setID(id.value())
                    .addAllPeerURLs(ServerUrl.toStrings(urls))
                    .setIsLearner(true)
                    .build();
        }

        public boolean sharesUrlWith(Member member) {
            return !Collections.disjoint(ServerUrl.toStrings(urls), member.getPeerURLsList());
        }
    }

    public static boolean requiresClientCredentials(ServerConfig config) {
        return requiresCertificate(config.client().tls())
                || config.client().auth().rootPasswordFile() != null;
    }

    public static boolean requiresCertificate(TlsConfig tls) {
        return tls.verification().isCertificateRequired();
    }
}
