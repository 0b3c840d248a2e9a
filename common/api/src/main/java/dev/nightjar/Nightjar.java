/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * An etcd-compatible server that runs in this JVM, alone or as a member of a cluster. Needs Java 25. Thread-safe.
 *
 * <pre>{@code
 * try (Nightjar server = Nightjar.builder().start()) {
 *     server.store().put("greeting", "hello");
 * }
 * }</pre>
 *
 * <p>For other etcd clients, open a port with {@link Builder#clientPort}. With {@link Builder#members}, the instances of a service form a cluster by themselves.
 *
 * <p>Several servers can run in one JVM. Their threads are daemon threads.
 */
public interface Nightjar extends AutoCloseable {
    /** Returns a builder whose defaults are a single member, a temporary directory and no port. */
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
     * Returns the store, for requests on behalf of a user. Authenticates on first use and again when the token expires.
     * With wrong credentials, requests throw {@link AuthException}. Also works while authentication is disabled.
     */
    Store store(String user, String password);

    /**
     * Returns why the store cannot serve requests now, such as a missing quorum, or an empty optional if no reason is
     * known. Does not block, and notices a lost quorum only after a few seconds.
     */
    Optional<String> unavailableReason();

    /**
     * Returns how many failures the cluster tolerates, and whether its membership equals the list in
     * {@link Builder#members}. Does not block; the result may be three seconds old.
     *
     * @return empty unless a member of such a list runs in this JVM and has queried the others
     */
    Optional<ClusterHealth> clusterHealth();

    /**
     * Returns the metrics whose names start with {@code etcd_} or {@code nightjar_}. May block briefly.
     *
     * @return an empty list while no member runs in this JVM
     */
    List<Metric> metrics();

    /**
     * Returns the id of this member, as in {@link Member#id}.
     *
     * @throws UnavailableException with {@link Builder#members}, while no member runs in this JVM
     */
    String memberId();

    /**
     * Returns whether this member currently acts as the leader. The result may be stale, so do not use it for mutual
     * exclusion.
     */
    boolean isLeader();

    /**
     * Returns the members of the cluster. The membership methods block and fail like those of {@link Store}. They send
     * no credentials, so with authentication enabled use an etcd client instead.
     */
    List<Member> members();

    /**
     * Like {@link #members}, with the state of each member. A running member responds even without a quorum, and then
     * may have an outdated list. Waits up to two seconds for the other members.
     */
    List<MemberStatus> memberStatuses();

    /**
     * Adds a voting member. Start it next with {@link Builder#join}: it counts towards the quorum from now on. If this
     * is the only member, its own entry in the member list is first updated to the peer URLs of its last start.
     *
     * <p>With {@link Builder#members}, new members join without this call. It then undoes {@link #removeMember}, and the
     * member counts towards the quorum once it has caught up.
     *
     * @return all members; the new one has an empty name
     * @throws InvalidRequestException if the URL is malformed or taken, or this member has no peer port
     * @throws UnavailableException if the cluster is not healthy enough for the change
     */
    List<Member> addMember(URI peerUrl);

    /**
     * Removes a member, which then stops. It stays removed when it is restarted, until {@link #addMember} is called.
     *
     * @param id see {@link Member#id}
     * @throws InvalidRequestException if there is no such member
     * @throws UnavailableException if the remaining members would have no quorum, or have been connected for less than
     *     five seconds
     */
    void removeMember(String id);

    /**
     * Saves all data in the format of {@code etcdctl snapshot save}. The file is replaced only once the snapshot is
     * complete, verified and synced, and only its owner can read it. Blocks, and sends no credentials.
     *
     * <p>The snapshot has all acknowledged writes, unless {@link #unavailableReason} is present. It then has what this
     * member has applied.
     *
     * @param file in an existing directory
     * @throws UnavailableException if no member responds, or the transfer makes no progress for the request timeout
     * @throws java.io.UncheckedIOException if the file cannot be written
     */
    void saveSnapshot(Path file);

    /**
     * Returns a stage that completes when the server has stopped: normally after {@link #close}, or exceptionally with
     * a {@link NightjarException} after a disk error or removal from the cluster. With {@link Builder#members}, it
     * completes exceptionally only when the member cannot be started again; the process should then be restarted.
     */
    CompletionStage<Void> stopped();

    /**
     * Stops the server and waits for it to terminate. Calls, streams and caches of {@link #store} fail with
     * {@link UnavailableException}, in-flight requests of network clients may finish, leadership is transferred, and a
     * temporary data directory is deleted. Callbacks still running after two seconds are interrupted. Idempotent. May
     * be called from a callback, in which case other callbacks are neither awaited nor interrupted.
     */
    @Override
    void close();

    /**
     * Configures a server. Most setters map to command-line flags, and a later call overrides an earlier one.
     * Environment variables are not read. Not thread-safe; may be reused.
     */
    final class Builder {
        private static final int MIN_JAVA = 25;

        private final Map<String, String> flags = new LinkedHashMap<>();
        private final Map<String, Supplier<String>> pemFlags = new LinkedHashMap<>();
        private Duration requestTimeout = Duration.ofSeconds(30);
        private Duration startTimeout = Duration.ofMinutes(2);
        private boolean secure;
        private @Nullable List<String> members;
        private String self = "";
        private boolean plaintextAllowed;

        private Builder() {}

        /** Sets the name of the member, unique in its cluster. The default is {@code default}. */
        public Builder name(String name) {
            return flag("name", name);
        }

        /**
         * Keeps the data in a directory, which is created if needed. Without this, the data is deleted on close.
         *
         * <p>A new store in a directory takes its first revision from the clock, so that fencing tokens keep rising if
         * the directory is lost. With {@code flag("bump-revision", "0")}, it starts at revision 1.
         */
        public Builder dataDirectory(Path directory) {
            return flag("data-dir", directory.toString());
        }

        /**
         * Forms a cluster from the instances of a service. Give all instances the same list, and each instance its own
         * {@link #dataDirectory}.
         *
         * <ul>
         *   <li>An instance runs the member whose entry has its host name or one of its addresses; see also
         *       {@link #self}. An instance that is not listed, or whose member is removed, is a client of the others.
         *   <li>Once all running members have the same list, it becomes the membership: members that are not listed
         *       are removed, and a member whose directory has moved to a new address keeps its place. See
         *       {@link Nightjar#clusterHealth}.
         *   <li>{@link #start} does not wait for a quorum. Requests to the store wait for one, up to the
         *       {@link #requestTimeout}.
         *   <li>A member that starts with an empty directory replaces its old entry in the cluster and joins again. A
         *       member that fails is started again, and watches and caches then resume.
         *   <li>The defaults are ten minutes of {@linkplain #historyRetention history} and a
         *       {@linkplain #memoryBudgetBytes memory budget} of 64 MiB.
         *   <li>Instances that are not listed connect to a member's client port, which is its peer port minus one. That
         *       port has the same protection as the peer port, and is open unless {@link #withoutClientPort} is called.
         *   <li>The ports need {@link #peerTls} or {@link #allowPlaintext}, even on loopback.
         * </ul>
         *
         * @param addresses {@code host} or {@code host:port} of each member, with 2380 as the default peer port. An
         *     empty list gives a single member without any port, for which {@link #start} does wait
         */
        public Builder members(List<String> addresses) {
            members = List.copyOf(addresses);
            return this;
        }

        /**
         * Sets the address of this instance, in the form of an entry of {@link #members}. Needed only if several
         * members share a host, or if the entry names a forwarded address.
         */
        public Builder self(String address) {
            self = Objects.requireNonNull(address, "address");
            return this;
        }

        /**
         * Uses mutual TLS between the members. With {@link #members}, it also applies to the client port. The PEM files
         * may be replaced while the server runs.
         *
         * @param certificate the chain of a certificate for this host, valid for both servers and clients
         * @param key its unencrypted private key
         * @param trusted the CAs of the other instances' certificates; anyone with a certificate from these CAs can
         *     change all data
         */
        public Builder peerTls(Path certificate, Path key, Path trusted) {
            return flag("peer-cert-file", certificate.toString())
                    .flag("peer-key-file", key.toString())
                    .flag("peer-trusted-ca-file", trusted.toString())
                    .flag("peer-client-cert-auth", "true");
        }

        /**
         * Like {@link #peerTls(Path, Path, Path)}, but takes PEM text, which is never written to disk. The suppliers are
         * called for each new connection, on any thread, and must not block. If one throws or returns unusable text, the
         * start fails; a running member keeps its previous certificates.
         *
         * @param identity the certificate chain and its unencrypted private key
         * @param trusted the CAs of the other instances' certificates
         */
        public Builder peerTls(Supplier<String> identity, Supplier<String> trusted) {
            pemFlags.put("peer-cert-file", Objects.requireNonNull(identity, "identity"));
            pemFlags.put("peer-key-file", identity);
            pemFlags.put("peer-trusted-ca-file", Objects.requireNonNull(trusted, "trusted"));
            return flag("peer-client-cert-auth", "true");
        }

        /**
         * Lets {@link #members} run without TLS. Anyone who reaches the ports can read and change all data; on loopback,
         * that is every account of the machine.
         */
        public Builder allowPlaintext() {
            plaintextAllowed = true;
            return this;
        }

        /**
         * Serves clients on a loopback port, which every account of the machine can reach.
         *
         * @param port 0 selects a free port
         */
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

        /** Sets the client URLs that are published in the member list. */
        public Builder advertiseClientUrls(URI... urls) {
            return flag("advertise-client-urls", join(urls));
        }

        /** Opens no client port. That is the default, except with {@link #members} or {@link #tls}. */
        public Builder withoutClientPort() {
            return clientUrls();
        }

        /**
         * Listens for peers on these URLs, whose hosts are IP addresses or {@code localhost}. They are also advertised,
         * unless {@link #advertisePeerUrls} is called. Defaults to this member's URL in {@link #cluster} or
         * {@link #join}, or else to no peer port. Port 0 selects a free port, which is suitable only for a temporary
         * member.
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
         * Serves clients over TLS, by default on a free loopback port. Client URLs with the scheme {@code http} become {@code https}.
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

        /**
         * Sets the heap budget from which the server derives its memory limits, in bytes: from 40 MiB to the maximum
         * heap size, which is the default. Outside the heap, network buffers and the key index may each use half of
         * this amount.
         */
        public Builder memoryBudgetBytes(long bytes) {
            return flag("memory-budget-bytes", Long.toString(bytes));
        }

        /** Compacts history that is older than this. By default history is kept until {@link Store#compact}. */
        public Builder historyRetention(Duration retention) {
            return flag("auto-compaction-mode", "periodic")
                    .flag("auto-compaction-retention", positive(retention).toNanos() + "ns");
        }

        /** Sets whether writes wait for fsync. Default true. Without fsync, a power loss can destroy the data. */
        public Builder fsync(boolean enabled) {
            return flag("unsafe-no-fsync", Boolean.toString(!enabled));
        }

        /** Sets the timeout for {@link Store} calls. Default 30 seconds; the server may time out earlier. */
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
         * Sets any command-line flag, such as {@code flag("max-txn-ops", "1024")}. Names and values are etcd's, and are
         * validated by {@link #start}. Log output flags have no effect, because the application configures logging.
         *
         * @param name with or without leading dashes
         */
        public Builder flag(String name, String value) {
            String bare = name.replaceFirst("^--?", "");
            flags.put(bare, Objects.requireNonNull(value, "value"));
            pemFlags.remove(bare);
            return this;
        }

        /**
         * Starts a server and waits until it serves requests. With {@link #members}, returns as soon as the member has
         * to wait for the others.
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
            Provider provider = ServiceLoader.load(Provider.class, Nightjar.class.getClassLoader())
                    .findFirst()
                    .orElseThrow(() -> new StartException(
                            "An embedded Nightjar needs the dependency dev.nightjar:nightjar-embedded.", null));
            if (members != null) {
                return provider.startInstance(
                        members, self, plaintextAllowed, all, pemFlags, startTimeout, requestTimeout);
            } else if (!self.isEmpty()) {
                throw new StartException("self(\"" + self + "\") needs a list of members", null);
            }
            return provider.start(all, pemFlags, startTimeout, requestTimeout);
        }

        private static String join(URI[] urls) {
            return Arrays.stream(urls).map(URI::toString).collect(Collectors.joining(","));
        }

        private static Duration positive(Duration duration) {
            if (duration.isNegative() || duration.isZero()) {
                throw new IllegalArgumentException("the duration must be positive: " + duration);
            }
            return duration;
        }
    }

    /**
     * The service that {@code nightjar-embedded} provides. It is not part of the API: applications use {@link Builder}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know that Javadoc allows @hidden on a type
    interface Provider {
        /** Implements {@link Builder#start}, given the server's flags, and PEM text that overrides flags for files. */
        Nightjar start(
                Map<String, String> flags,
                Map<String, Supplier<String>> pemFlags,
                Duration startTimeout,
                Duration requestTimeout);

        /** Implements {@link Builder#start} after {@link Builder#members}; {@code self} is empty unless it was set. */
        Nightjar startInstance(
                List<String> members,
                String self,
                boolean plaintextAllowed,
                Map<String, String> flags,
                Map<String, Supplier<String>> pemFlags,
                Duration startTimeout,
                Duration requestTimeout);
    }
}
