/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import dev.nightjar.embedded.EmbeddedServer;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;

/**
 * An etcd-compatible server that runs in this JVM, alone or as a member of a cluster. Needs Java 25. Thread-safe.
 *
 * <pre>{@code
 * try (Nightjar server = Nightjar.builder().start()) {
 *     server.store().put("greeting", "hello");
 *     List<URI> endpoints = server.endpoints(); // for any etcd client
 * }
 * }</pre>
 *
 * <p>Several servers can run in one JVM. Their threads are daemon threads.
 */
public interface Nightjar extends AutoCloseable {
    /** Returns a builder whose defaults are a single member, a temporary directory and a free loopback port. */
    static Builder builder() {
        return new Builder();
    }

    /** Returns the URLs that clients connect to, with the ports that were bound; empty without a client port. */
    List<URI> endpoints();

    /** Returns the URLs on which this member listens for other members; empty if it does not. */
    List<URI> peerEndpoints();

    /** Returns the data directory. */
    Path dataDirectory();

    /** Returns the store, for requests without credentials. */
    Store store();

    /**
     * Returns the store, for requests of a user. It logs in when it first has to, and again when its token expires; wrong
     * credentials make requests throw {@link AuthException}. Also works while authentication is disabled.
     */
    Store store(String user, String password);

    /** Returns the id of this member, as in {@link Member#id}. */
    String memberId();

    /** Returns whether this member currently believes that it is the leader. This is a hint, not a lock. */
    boolean isLeader();

    /**
     * Returns the members of the cluster. The membership methods block and fail like those of {@link Store}. They send
     * no credentials, so with authentication enabled use an etcd client instead.
     */
    List<Member> members();

    /**
     * Adds a voting member. Start it next with {@link Builder#join}: it counts towards the quorum from now on. If this
     * is the only member, its own peer URLs are first updated to those that it was last started with.
     *
     * @return all members; the new one has an empty name
     * @throws InvalidRequestException if the URL is malformed or taken, or this member has no peer port
     * @throws UnavailableException if the cluster is not healthy enough for the change
     */
    List<Member> addMember(URI peerUrl);

    /**
     * Removes a member, which then stops.
     *
     * @param id see {@link Member#id}
     * @throws InvalidRequestException if there is no such member
     * @throws UnavailableException if the remaining members would have no quorum, or have been connected for less than
     *     five seconds
     */
    void removeMember(String id);

    /**
     * Returns a stage that completes when the server has stopped: normally after {@link #close}, and exceptionally with
     * a {@link NightjarException} if it stopped by itself, after a disk error or its removal from the cluster.
     */
    CompletionStage<Void> stopped();

    /**
     * Stops the server and waits for that. Calls and watches of {@link #store} fail with {@link UnavailableException},
     * requests of network clients may finish, leadership is transferred, and a temporary data directory is deleted.
     * Callbacks that still run two seconds later are interrupted. Idempotent. A callback may call this too; other
     * callbacks are then neither awaited nor interrupted.
     */
    @Override
    void close();

    /**
     * Configures a server. Most setters set flags of the command line, and a later call overrides an earlier one.
     * Environment variables are not read. Not thread-safe; may be reused.
     */
    final class Builder {
        private static final int MIN_JAVA = 25;

        private final Map<String, String> flags = new LinkedHashMap<>();
        private Duration requestTimeout = Duration.ofSeconds(30);
        private Duration startTimeout = Duration.ofMinutes(2);
        private boolean secure;

        private Builder() {}

        /** Sets the name of the member, unique in its cluster. The default is {@code default}. */
        public Builder name(String name) {
            return flag("name", name);
        }

        /** Keeps the data in a directory, which is created if needed. Without this, the data is deleted on close. */
        public Builder dataDirectory(Path directory) {
            return flag("data-dir", directory.toString());
        }

        /** Serves clients on a port of the loopback interface. The default, 0, takes a free one. */
        public Builder clientPort(int port) {
            return clientUrls(URI.create("http://127.0.0.1:" + port));
        }

        /**
         * Serves clients on these URLs, whose hosts are IP addresses or {@code localhost}. They are also advertised,
         * unless {@link #advertiseClientUrls} is called.
         */
        public Builder clientUrls(URI... urls) {
            return flag("listen-client-urls", join(urls));
        }

        /** Sets the client URLs that the member list shows. */
        public Builder advertiseClientUrls(URI... urls) {
            return flag("advertise-client-urls", join(urls));
        }

        /** Opens no client port, so that the data is reachable only through {@link Nightjar#store}. */
        public Builder withoutClientPort() {
            return clientUrls();
        }

        /**
         * Listens for other members on these URLs, whose hosts are IP addresses or {@code localhost}. They are also
         * advertised, unless {@link #advertisePeerUrls} is called. The default is this member's URL in {@link #cluster}
         * or {@link #join}, or else no peer port at all. Port 0 takes a free one, which suits only a temporary member.
         */
        public Builder peerUrls(URI... urls) {
            return flag("listen-peer-urls", join(urls));
        }

        /** Sets the URLs that other members connect to. Read at the first start, and when a second member is added. */
        public Builder advertisePeerUrls(URI... urls) {
            return flag("initial-advertise-peer-urls", join(urls));
        }

        /**
         * Bootstraps a new cluster. Each member waits for a quorum in {@link #start}, so start them concurrently.
         * Ignored once the data directory has data.
         *
         * @param members the peer URL of every member, including this one, by name
         */
        public Builder cluster(Map<String, URI> members) {
            return initialCluster(members, "new");
        }

        /**
         * Joins a running cluster, to which this member has been {@linkplain Nightjar#addMember added}. Ignored once
         * the data directory has data.
         *
         * @param members the peer URL of every member, including this one, by name
         */
        public Builder join(Map<String, URI> members) {
            return initialCluster(members, "existing");
        }

        private Builder initialCluster(Map<String, URI> members, String state) {
            String list = members.entrySet().stream()
                    .map(member -> member.getKey() + "=" + member.getValue())
                    .collect(Collectors.joining(","));
            return flag("initial-cluster", list).flag("initial-cluster-state", state);
        }

        /**
         * Serves clients over TLS. Client URLs with the scheme {@code http} become {@code https}.
         *
         * @param certificate a PEM file with the certificate chain
         * @param key a PEM file with the private key
         */
        public Builder tls(Path certificate, Path key) {
            secure = true;
            return flag("cert-file", certificate.toString()).flag("key-file", key.toString());
        }

        /** Sets the size of the store, in bytes, at which writes fail with {@link NoSpaceException}. Default 2 GiB. */
        public Builder quotaBytes(long bytes) {
            return flag("quota-backend-bytes", Long.toString(bytes));
        }

        /** Compacts history that is older than this. By default history is kept until {@link Store#compact}. */
        public Builder historyRetention(Duration retention) {
            return flag("auto-compaction-mode", "periodic")
                    .flag("auto-compaction-retention", positive(retention).toNanos() + "ns");
        }

        /** Sets whether writes wait for the disk (the default). Without it, a power loss can destroy the data. */
        public Builder fsync(boolean enabled) {
            return flag("unsafe-no-fsync", Boolean.toString(!enabled));
        }

        /** Sets how long a call of {@link Store} may take. Default 30 seconds; the server may give up earlier. */
        public Builder requestTimeout(Duration timeout) {
            requestTimeout = positive(timeout);
            return this;
        }

        /** Sets how long {@link #start} waits, for example for the other members. Default 2 minutes. */
        public Builder startTimeout(Duration timeout) {
            startTimeout = positive(timeout);
            return this;
        }

        /**
         * Sets any flag of the command line, such as {@code flag("max-txn-ops", "1024")}. Names and values are etcd's, and
         * are checked by {@link #start}. Flags for log outputs have no effect, because the host configures logging.
         *
         * @param name with or without leading dashes
         */
        public Builder flag(String name, String value) {
            flags.put(name.replaceFirst("^--?", ""), Objects.requireNonNull(value, "value"));
            return this;
        }

        /**
         * Starts a server and waits until it serves requests.
         *
         * @throws StartException for an unknown flag or a bad value, a port or directory that is in use, a timeout, an
         *     interrupt, or a JVM older than Java 25
         */
        public Nightjar start() {
            int java = Runtime.version().feature();
            if (java < MIN_JAVA) {
                throw new StartException(
                        "An embedded Nightjar needs Java " + MIN_JAVA + ", and this is Java " + java
                                + ". For tests, dev.nightjar:nightjar-junit works on Java 17 and later.",
                        null);
            }
            Map<String, String> all = new LinkedHashMap<>(flags);
            if (secure) {
                String urls = all.getOrDefault("listen-client-urls", "http://127.0.0.1:0");
                all.put("listen-client-urls", urls.replace("http://", "https://"));
            }
            return EmbeddedServer.start(all, startTimeout, requestTimeout);
        }

        private static String join(URI[] urls) {
            return Arrays.stream(urls).map(URI::toString).collect(Collectors.joining(","));
        }

        private static Duration positive(Duration duration) {
            if (duration.isNegative() || duration.isZero()) {
                throw new IllegalArgumentException("not positive: " + duration);
            }
            return duration;
        }
    }
}
