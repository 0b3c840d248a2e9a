/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.StartException;
import dev.nightjar.Store;
import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.store.RpcStore;
import dev.nightjar.embedded.InProcessRouter;
import dev.nightjar.network.tls.SelfSignedCertificates;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.server.FaultHooks;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import dev.nightjar.testkit.ReservedPorts;
import dev.nightjar.testkit.WatchStreams;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A cluster in this JVM, on the test kit's {@link LocalCluster}. Needs Java 25. Thread-safe. */
final class LocalBackend implements Backend {
    private static final String COMPACTION_KEY = "nightjar-junit/compaction";
    private static final Duration STORE_TIMEOUT = Duration.ofSeconds(30);
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");

    /** Ports are reserved against other test JVMs, but any other program can still take one. */
    private static final int MAX_START_ATTEMPTS = 3;

    private final ClusterSpec spec;
    private final LocalCluster cluster;
    private final ReservedPorts ports;
    private final LogTail log = new LogTail();
    private final Members members;
    private final Admin admin;
    private final AuthSetup auth;
    private final CallbackThreads threads = new CallbackThreads(Errors.SERVER_STOPPED);
    private final Store store;

    /**
     * Deletes the files but leaves the servers running, because other shutdown hooks, such as Spring's, may need them.
     */
    private final Thread shutdownHook;

    private volatile int initialLeader;

    private LocalBackend(ClusterSpec spec, LocalCluster cluster, ReservedPorts ports) {
        this.spec = spec;
        this.cluster = cluster;
        this.ports = ports;
        this.members = new Members(cluster, log);
        Credentials credentials = new Credentials.Token(LocalMember.ROOT_TOKEN);
        this.admin = new Admin(members, credentials, threads);
        this.auth = new AuthSetup(spec, members, admin);
        this.store =
                new RpcStore(new Rpc(new InProcessRouter(members::leaderServer, credentials), threads, STORE_TIMEOUT));
        this.shutdownHook = new Thread(() -> Directories.deleteOnExit(cluster.directory()), "nightjar-cleanup");
    }

    /** Starts a cluster, and waits until all members serve the seed. */
    static Backend start(ClusterSpec spec) {
        for (int attempt = 1; ; attempt++) {
            LocalBackend backend = create(spec);
            try {
                backend.initialize();
                return backend;
            } catch (RuntimeException e) {
                backend.close();
                if (attempt == MAX_START_ATTEMPTS || !isPortInUse(e)) {
                    throw e instanceof StartException
                            ? e
                            : new StartException("cannot set up the cluster: " + e.getMessage(), e);
                }
            }
        }
    }

    private static boolean isPortInUse(RuntimeException failure) {
        return String.valueOf(failure.getMessage()).toLowerCase(Locale.ROOT).contains("already in use");
    }

    private static LocalBackend create(ClusterSpec spec) {
        ReservedPorts ports = new ReservedPorts();
        Path directory = null;
        try {
            directory = Directories.create();
            List<ClusterSettings.MemberPorts> memberPorts = Stream.generate(
                            () -> new ClusterSettings.MemberPorts(ports.next(), ports.next()))
                    .limit(spec.members())
                    .toList();
            ClusterSettings settings = new ClusterSettings(memberPorts, null, flags(spec, directory));
            return new LocalBackend(spec, LocalCluster.create(settings, directory), ports);
        } catch (IOException | StartupException | TlsFilesException | IllegalStateException e) {
            ports.close();
            if (directory != null) {
                Directories.delete(directory);
            }
            throw new StartException("cannot start the cluster: " + e.getMessage(), e);
        }
    }

    private static Map<String, String> flags(ClusterSpec spec, Path directory) throws TlsFilesException {
        Map<String, String> flags = new HashMap<>(Map.of("bcrypt-cost", "4"));
        if (!spec.flags().containsKey("heartbeat-interval")) {
            flags.put("heartbeat-interval", "50");
            flags.put("election-timeout", "500");
        }
        String caFile = spec.caFile();
        if (caFile != null) {
            TlsFiles.certificates(Path.of(caFile)); // the server checks the other files, but only clients read this one
        } else if (spec.tls()) {
            Instant from = Instant.now().minus(1, ChronoUnit.DAYS);
            SelfSignedCertificates.CertificateFiles pair = SelfSignedCertificates.generate(
                    directory,
                    SelfSignedCertificates.Kind.EC_SERVER,
                    List.of("127.0.0.1", "localhost"),
                    from,
                    from.plus(365, ChronoUnit.DAYS));
            flags.put("cert-file", pair.certificate().toString());
            flags.put("key-file", pair.key().toString());
        }
        flags.putAll(spec.flags());
        return flags;
    }

    private void initialize() {
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        members.all().forEach(members::beginStart);
        members.awaitStarts();
        seed();
        auth.apply();
        admin.awaitCatchUp();
        members.recordMembership();
        initialLeader = admin.leader();
    }

    private void seed() {
        Map<String, String> flags = spec.flags();
        admin.putAll(spec.seed(), !flags.containsKey("max-txn-ops") && !flags.containsKey("max-request-bytes"));
    }

    /** Records a test action in the log, interleaved with the output of the members. */
    private void logAction(String action) {
        log.add("test " + TIME.format(LocalTime.now(ZoneId.systemDefault())) + " " + action);
    }

    /** Waits until the members that have rejoined the quorum have started and caught up. */
    private void awaitQuorum() {
        members.awaitStarts();
        admin.awaitCatchUp();
    }

    @Override
    public List<String> endpoints() {
        return cluster.endpoints();
    }

    @Override
    public List<String> peerUrls() {
        return cluster.members().stream().map(LocalMember::peerUrl).toList();
    }

    @Override
    public String caFile() {
        if (!spec.tls()) {
            throw new IllegalStateException("the cluster has no TLS; use @NightjarTest(tls = true) or tls()");
        }
        return Objects.requireNonNullElse(
                spec.caFile(), cluster.directory().resolve("cert.pem").toString());
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public long put(String key, String value) {
        return admin.put(key, value);
    }

    @Override
    public @Nullable String get(String key) {
        return admin.get(key).map(entry -> entry.getValue().toStringUtf8()).orElse(null);
    }

    @Override
    public SortedMap<String, String> getPrefix(String prefix) {
        SortedMap<String, String> entries = new TreeMap<>();
        admin.getPrefix(prefix)
                .forEach(entry -> entries.put(
                        entry.getKey().toStringUtf8(), entry.getValue().toStringUtf8()));
        return Collections.unmodifiableSortedMap(entries);
    }

    @Override
    public boolean delete(String key) {
        return admin.delete(key);
    }

    @Override
    public long revision() {
        return admin.revision();
    }

    @Override
    public synchronized void reset() {
        logAction("reset");
        if (!members.isReconfigured()) {
            clearFaults(); // may commit a membership change that was waiting for a quorum
        }
        if (members.isReconfigured()) {
            members.recreate(); // the API cannot bring a removed member back, or change anything without a quorum
            clearFaults();
        }
        admin.moveLeader(initialLeader);
        auth.apply();
        admin.cancelDowngrade();
        admin.leases().forEach(admin::revoke);
        admin.deleteAll();
        admin.reclaimSpace();
        seed();
        if (admin.revision() <= members.leaderServer().compactedRevision()) {
            advanceRevision(); // or the next test could not compact at the current revision
        }
        admin.awaitCatchUp();
    }

    private void clearFaults() {
        cluster.firewall().heal();
        cluster.members().forEach(LocalMember::resume);
        members.all().forEach(members::beginStart);
        members.awaitStarts();
        releaseWatches();
        admin.clearAlarms(type -> true);
        admin.awaitCatchUp();
    }

    /** Creates two revisions without changing the keys. */
    private void advanceRevision() {
        admin.put(COMPACTION_KEY, "");
        admin.delete(COMPACTION_KEY);
    }

    @Override
    public void stopAll() {
        logAction("stop all members");
        members.stopAll();
    }

    @Override
    public void startAll() {
        logAction("start all members");
        members.voters().forEach(members::beginStart);
        awaitQuorum();
    }

    @Override
    public boolean isRunning(int member) {
        return cluster.member(member).isRunning();
    }

    @Override
    public void stop(int member) {
        logAction("stop m" + member);
        members.stop(member);
    }

    @Override
    public void kill(int member) {
        logAction("kill m" + member);
        members.kill(List.of(member));
    }

    @Override
    public void start(int member) {
        logAction("start m" + member);
        members.beginStart(member);
        awaitQuorum();
    }

    @Override
    public void pause(int member) {
        logAction("pause m" + member);
        members.pause(member);
    }

    @Override
    public void resume(int member) {
        logAction("resume m" + member);
        cluster.member(member).resume();
        awaitQuorum();
    }

    @Override
    public void partition(List<Integer> side) {
        logAction("partition " + side.stream().map(member -> "m" + member).toList());
        members.partition(side);
    }

    @Override
    public void heal() {
        logAction("heal");
        cluster.firewall().heal();
        awaitQuorum();
    }

    @Override
    public int leader() {
        return admin.leader();
    }

    @Override
    public void moveLeader(int target) {
        logAction("move the leader to m" + target);
        admin.moveLeader(target);
        admin.awaitCatchUp();
    }

    @Override
    public void expireLease(long id) {
        logAction("expire lease " + Long.toHexString(id));
        if (!admin.revoke(id)) {
            throw new LeaseNotFoundException("etcdserver: requested lease not found");
        }
        admin.awaitCatchUp();
    }

    @Override
    public void expireLeaseOf(String key) {
        long lease = admin.get(key)
                .orElseThrow(() -> new IllegalArgumentException("the key " + key + " does not exist"))
                .getLease();
        if (lease == 0) {
            throw new IllegalArgumentException("the key " + key + " has no lease");
        }
        expireLease(lease);
    }

    @Override
    public void advanceLeaseTime(Duration time) {
        logAction("advance lease time by " + time);
        admin.advanceLeaseTime(time);
        admin.awaitCatchUp();
    }

    @Override
    public void dropWatchStreams() {
        logAction("drop watch streams");
        watchStreams(members.responsive()).forEach(streams -> Poll.await("watch streams to end", streams.drop()));
    }

    @Override
    public long compact() {
        logAction("compact");
        return admin.compact();
    }

    @Override
    public long holdWatches() {
        logAction("hold watch events back");
        long written = admin.revision();
        admin.awaitCatchUp();
        for (int index : members.quorum()) {
            FaultHooks hooks = members.server(index).faultHooks();
            Poll.until("earlier events to be sent", () -> Poll.await("an event loop", hooks.hasDispatched(written)));
        }
        watchStreams(members.quorum()).forEach(WatchStreams::hold);
        return admin.revision();
    }

    @Override
    public long compactUnderWatchers(long delivered) {
        logAction("compact under watchers");
        if (admin.revision() < delivered + 2) {
            advanceRevision();
        }
        long revision = admin.compact();
        for (int index : members.quorum()) {
            Poll.await("watches to end", members.server(index).faultHooks().cancelWatchersAsCompacted());
        }
        return revision;
    }

    @Override
    public void releaseWatches() {
        watchStreams(members.all()).forEach(WatchStreams::release);
    }

    private List<WatchStreams> watchStreams(List<Integer> indexes) {
        return indexes.stream()
                .flatMap(index -> Stream.ofNullable(cluster.member(index).watchStreams()))
                .toList();
    }

    @Override
    public void raiseNoSpace() {
        logAction("raise NOSPACE");
        admin.raiseNoSpace();
        admin.awaitCatchUp();
    }

    @Override
    public void clearNoSpace() {
        logAction("clear NOSPACE");
        admin.clearAlarms(type -> type == AlarmType.NOSPACE);
        admin.awaitCatchUp();
    }

    @Override
    public List<String> log() {
        return log.lines();
    }

    @Override
    public void close() {
        try {
            members.close();
            threads.close();
        } finally {
            ports.close();
        }
        try {
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        } catch (IllegalStateException shuttingDown) {
            // The hook will run and find nothing to delete.
        }
    }
}
