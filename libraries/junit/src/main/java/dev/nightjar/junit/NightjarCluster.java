/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import dev.nightjar.Store;
import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.junit.internal.Backend;
import dev.nightjar.junit.internal.ClusterSpec;
import dev.nightjar.junit.internal.Launcher;
import dev.nightjar.junit.internal.LazyBackend;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * A cluster of one or more etcd-compatible servers for a test, with fault injection. Thread-safe.
 *
 * <p>{@link NightjarTest} and {@link NightjarExtension} manage its lifecycle. It also works without JUnit:
 *
 * <pre>{@code
 * try (NightjarCluster cluster = NightjarCluster.builder().members(3).start()) {
 *     connect(cluster.endpoints());
 *     cluster.leader().kill();
 * }
 * }</pre>
 *
 * <p>On Java 25 the servers run in this JVM, and on older versions in a child process. Everything but {@link #store}
 * works in both modes.
 *
 * <p>Every method returns once it has taken effect. Methods that read or write data wait for a leader and act as
 * {@code root}. They throw {@link dev.nightjar.UnavailableException} immediately if the injected faults leave no
 * quorum, and after a minute if there is no leader for another reason. After {@link #close}, methods throw
 * {@link IllegalStateException}.
 */
public final class NightjarCluster implements AutoCloseable {
    private final LazyBackend backend;
    private final List<ClusterMember> members;

    NightjarCluster(ClusterSpec spec, Launcher launcher) {
        LazyBackend lazy = new LazyBackend(() -> launcher.start(spec));
        this.backend = lazy;
        this.members = IntStream.range(0, spec.members())
                .mapToObj(index -> new ClusterMember(lazy, index))
                .toList();
    }

    /** Returns a builder for a cluster that the caller closes. */
    public static Builder builder() {
        return new Builder();
    }

    LazyBackend backend() {
        return backend;
    }

    // Connecting

    /** Returns the client URLs, one for each member. They never change, not even when members restart. */
    public List<URI> endpoints() {
        return backend.get().endpoints().stream().map(URI::create).toList();
    }

    /** Returns the {@linkplain ClusterMember#peerUrl peer URLs}, one for each member. */
    public List<URI> peerUrls() {
        return backend.get().peerUrls().stream().map(URI::create).toList();
    }

    /** Returns the client URLs separated by commas, the form for configuration properties and {@code etcdctl}. */
    public String connectString() {
        return String.join(",", backend.get().endpoints());
    }

    /**
     * Returns the PEM file with the certificates that clients have to trust.
     *
     * @throws IllegalStateException without {@link ClusterBuilder#tls()}
     */
    public Path caFile() {
        return Path.of(backend.get().caFile());
    }

    /**
     * Returns a context that trusts {@link #caFile}, for clients that use the JDK's TLS API. It has no client
     * certificate.
     *
     * @throws IllegalStateException without {@link ClusterBuilder#tls()}
     */
    public SSLContext sslContext() {
        try {
            KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
            trusted.load(null, null);
            for (Certificate certificate : TlsFiles.certificates(caFile())) {
                trusted.setCertificateEntry("ca" + trusted.size(), certificate);
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(trusted);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (IOException | TlsFilesException | GeneralSecurityException e) {
            throw new IllegalStateException("cannot load " + caFile(), e);
        }
    }

    // Data

    /**
     * Returns the in-process API. Each request, and each new watch, goes to the current leader.
     *
     * @throws UnsupportedOperationException if the servers run in a child process, as they do before Java 25
     */
    public Store store() {
        return backend.get().store();
    }

    /** Sets a key, and returns the new revision. Strings are encoded as UTF-8. */
    public long put(String key, String value) {
        return backend.get().put(key, value);
    }

    /** Returns the value of a key. */
    public Optional<String> get(String key) {
        return Optional.ofNullable(backend.get().get(key));
    }

    /** Returns the keys that start with a prefix, with their values. The empty prefix matches all keys. */
    public SortedMap<String, String> getPrefix(String prefix) {
        return backend.get().getPrefix(prefix);
    }

    /** Deletes a key, and returns whether it existed. */
    public boolean delete(String key) {
        return backend.get().delete(key);
    }

    /** Returns the current revision. */
    public long revision() {
        return backend.get().revision();
    }

    /**
     * Undoes the injected faults and what clients have done through the API, normally in milliseconds. Afterwards, all
     * members run and the initial leader leads again; there are no alarms, leases or downgrade; and the keys, the
     * users, the roles and whether authentication is enabled are as configured.
     *
     * <p>Endpoints and client connections are preserved. Revisions keep increasing, and open watches see the deletions
     * and then the seed as ordinary events. History is neither erased nor restored after a compaction. If the store has
     * used more than half of its quota, it is compacted and defragmented.
     *
     * <p>If the member list has changed, the members restart with new data, at the same endpoints and with their
     * original IDs. Clients then have to reconnect, and find all earlier revisions compacted.
     *
     * <p>If the Spring Boot starter has connected a test's application to this cluster, the application's configuration
     * has been refreshed from the seed keys when this method returns.
     */
    public void reset() {
        backend.reset();
    }

    // Members

    /** Stops all members gracefully. They keep their endpoints and their data for {@link #start}. */
    public void stop() {
        backend.get().stopAll();
    }

    /**
     * Starts the members that are down, except those that were removed from the cluster. Waits until they are ready,
     * unless the injected faults leave no quorum.
     *
     * @throws dev.nightjar.StartException if a member cannot start
     */
    public void start() {
        backend.get().startAll();
    }

    /** Calls {@link #stop} and then {@link #start}, so that all members are down at the same time. */
    public void restart() {
        stop();
        start();
    }

    /** Returns all members, including those that are down. */
    public List<ClusterMember> members() {
        return members;
    }

    /**
     * Returns a member by its index, counted from 0.
     *
     * @throws IndexOutOfBoundsException if there is no such member
     */
    public ClusterMember member(int index) {
        return members.get(index);
    }

    /**
     * Returns the leader, after waiting for an election if needed. Ignores paused members and those without a quorum.
     */
    public ClusterMember leader() {
        return member(backend.get().leader());
    }

    /** Returns all members but the {@link #leader}, including those that are down. */
    public List<ClusterMember> followers() {
        ClusterMember leader = leader();
        return members.stream().filter(member -> !member.equals(leader)).toList();
    }

    /**
     * Transfers leadership to a member. Does nothing if it is already the leader.
     *
     * @throws IllegalStateException if the member is down, paused or partitioned from the quorum
     */
    public void moveLeader(ClusterMember target) {
        backend.get().moveLeader(indexOf(target));
    }

    /**
     * Partitions the given members from all others, in both directions, until {@link #heal}. They can still reach each
     * other, unless an earlier partition separates them. Client connections are not affected.
     */
    public void partition(ClusterMember... side) {
        backend.get().partition(Arrays.stream(side).map(this::indexOf).toList());
    }

    /** Removes all partitions. If there is a quorum then, waits until the running members have caught up. */
    public void heal() {
        backend.get().heal();
    }

    private int indexOf(ClusterMember member) {
        if (!members.contains(member)) {
            throw new IllegalArgumentException(member + " belongs to another cluster");
        }
        return member.index();
    }

    // Leases

    /**
     * Expires a lease immediately: its keys are deleted, and renewals fail.
     *
     * @throws dev.nightjar.LeaseNotFoundException if the lease does not exist
     */
    public void expireLease(long id) {
        backend.get().expireLease(id);
    }

    /**
     * Expires the lease to which a key is attached; see {@link #expireLease}.
     *
     * @throws IllegalArgumentException if the key does not exist or has no lease
     */
    public void expireLeaseOf(String key) {
        backend.get().expireLeaseOf(key);
    }

    /**
     * Advances the lease clock, and returns once the leases that are then due have expired. Other clocks, such as those
     * of elections and tokens, are not affected.
     *
     * <p>The clock jumps, so a lease with less time left expires even if a client is keeping it alive. Other leases can
     * be renewed as before. A leader change restarts a TTL of up to five minutes, and adds up to five minutes to a
     * longer one.
     *
     * @throws IllegalArgumentException if the time is negative or longer than 1000 years
     */
    public void advanceLeaseTime(Duration time) {
        if (time.isNegative() || time.toDays() > 365_000) {
            throw new IllegalArgumentException("cannot advance lease time by " + time);
        }
        backend.get().advanceLeaseTime(time);
    }

    // Watches

    /**
     * Ends all open watch streams with the status {@code UNAVAILABLE}, as a broken connection does. Clients can resume
     * at once. Other calls are not affected, nor are the streams of a paused member.
     */
    public void dropWatchStreams() {
        backend.get().dropWatchStreams();
    }

    /** Discards the history before the current revision, and returns that revision. Open watches continue. */
    public long compact() {
        return backend.get().compact();
    }

    /** Fails all open watches with etcd's "compacted" error; see {@link #compactUnderWatchers(Runnable)}. */
    public long compactUnderWatchers() {
        return compactUnderWatchers(() -> {});
    }

    /**
     * Makes all open watches miss some writes, and then fails them with etcd's "compacted" error, as happens to a
     * client that falls behind. Watches on a member outside the quorum are not affected.
     *
     * <p>Earlier writes are delivered. Then delivery stops, {@code missedWrites} runs, the history is compacted, and
     * the watches are canceled. If {@code missedWrites} creates fewer than two revisions, the key
     * {@code nightjar-junit/compaction} is first written and deleted, so that a client cannot resume from its last
     * revision either.
     *
     * @param missedWrites runs on the calling thread. If it throws, the watches continue without a gap
     * @return the revision of the compaction
     */
    public long compactUnderWatchers(Runnable missedWrites) {
        Objects.requireNonNull(missedWrites, "missedWrites");
        Backend running = backend.get();
        try {
            long delivered = running.holdWatches();
            missedWrites.run();
            return running.compactUnderWatchers(delivered);
        } finally {
            running.releaseWatches();
        }
    }

    // Alarms

    /** Raises the NOSPACE alarm: puts and lease grants fail with "database space exceeded"; reads and deletes work. */
    public void raiseNoSpace() {
        backend.get().raiseNoSpace();
    }

    /** Clears the NOSPACE alarm, if it is raised. */
    public void clearNoSpace() {
        backend.get().clearNoSpace();
    }

    /** Returns the last 200 lines of the members' log, with the faults that the test has injected. */
    public List<String> log() {
        return backend.get().log();
    }

    /** Stops all members and deletes their files. Idempotent. */
    @Override
    public void close() {
        backend.close();
    }

    /** Configures a cluster that is used without the JUnit extension. */
    public static final class Builder extends ClusterBuilder<Builder> {
        private Builder() {}

        /**
         * Starts the cluster and waits until all members serve.
         *
         * @throws dev.nightjar.StartException for an invalid flag or TLS file, or if a JDK 25 is needed and none is found
         */
        public NightjarCluster start() {
            NightjarCluster cluster = new NightjarCluster(spec(), Launcher.fromSystemProperties());
            cluster.backend.start();
            return cluster;
        }

        @Override
        Builder self() {
            return this;
        }
    }
}
