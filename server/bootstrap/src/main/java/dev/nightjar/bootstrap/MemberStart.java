/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.backup.Upload;
import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.StartAction.Discard;
import dev.nightjar.bootstrap.StartAction.Force;
import dev.nightjar.bootstrap.StartAction.Form;
import dev.nightjar.bootstrap.StartAction.Join;
import dev.nightjar.bootstrap.StartAction.MoveAside;
import dev.nightjar.bootstrap.StartAction.Probe;
import dev.nightjar.bootstrap.StartAction.ReadArchive;
import dev.nightjar.bootstrap.StartAction.ReadLog;
import dev.nightjar.bootstrap.StartAction.Refuse;
import dev.nightjar.bootstrap.StartAction.Restore;
import dev.nightjar.bootstrap.StartAction.Start;
import dev.nightjar.bootstrap.StartAction.Wait;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberInitializer;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.bootstrap.datadir.Volume;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares the data directory of a starting member. It collects the evidence that {@link StartPolicy} asks for, and carries
 * out the decision. Used once, on the startup thread.
 *
 * <p>An empty member with {@code --initial-cluster-state=auto} asks the leader's {@code JoinHandler} for a new ID, and
 * {@code AutoPromotion} continues once the node runs. No progress is stored: a member that is killed before it has
 * written that ID is still empty, and replaces its entry again. Until this object is closed, it serves its peers'
 * probes and the health checks.
 */
public final class MemberStart implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(MemberStart.class);

    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    /** A running peer dials at least every 400 ms. */
    private static final Duration LISTEN_TIME = Duration.ofSeconds(2);

    private static final Duration CALLER_TIMEOUT = Duration.ofSeconds(10);

    /** Bounds the probes, because any client of the peer port can claim any URL. */
    private static final int MAX_CALLERS = 64;

    /** A waiting member lists the archive this often. */
    private static final Duration ARCHIVE_INTERVAL = Duration.ofSeconds(30);

    private final ServerConfig config;
    private final IdlePorts ports;
    private final InstantSource clock;
    private final Consumer<String> onWait;
    private final Volume volume;
    private final StartPolicy policy;
    private final Deque<Runnable> closers = new ArrayDeque<>();

    /** When each URL was last advertised by a caller. */
    private final Map<ServerUrl, Long> callers = new ConcurrentHashMap<>();

    private @Nullable EventLoops loops;
    private @Nullable JoinClient client;
    private @Nullable StartArchive archive;
    private long listeningSinceNanos;
    private boolean isMonitored;
    private volatile String notReadyReason = "";
    private String state = "this member is out of date";
    private WaitLog waitLog = new WaitLog(state + " and waits for its cluster");

    /**
     * The outcome of preparing the data directory.
     *
     * @param forced whether it has become the only member of its cluster
     * @param restored the upload at which it continues the archive; null unless it has restored itself
     */
    public record Result(
            Bootstrap bootstrap, boolean forced, @Nullable Upload restored) {}

    /** @param onWait receives the reason each time that this member has to wait for others */
    public MemberStart(ServerConfig config, IdlePorts ports, InstantSource clock, Consumer<String> onWait) {
        this.onWait = onWait;
        this.config = config;
        this.ports = ports;
        this.clock = clock;
        volume = new Volume(config.member().dataDir(), config.member().walDir());
        policy = StartPolicy.of(config, UUID.randomUUID().toString());
    }

    /** Blocks until this member has a cluster, without a timeout. */
    public Result run() throws BootstrapException, ConfigException, ListenException, UnusableFilesException {
        if (policy.force().isEmpty()) {
            volume.setForceHandled(false);
        }
        try {
            Evidence.Data data = inspectVolume();
            Map<ServerUrl, PeerState> peers = Map.of();
            Evidence.Backup backup = null;
            long backupNanos = 0;
            boolean isBackupFresh = false;
            while (true) {
                callers.values().removeIf(nanos -> hasPassed(nanos, CALLER_TIMEOUT));
                boolean hasListened =
                        isMonitored && data.identity() == null && hasPassed(listeningSinceNanos, LISTEN_TIME);
                Evidence evidence = new Evidence(data, peers, Set.copyOf(callers.keySet()), hasListened, backup);
                StartAction action = policy.decide(evidence);
                if (backup != null && !isBackupFresh && (action instanceof Restore || action instanceof Form)) {
                    action = new ReadArchive();
                }
                switch (action) {
                    case Probe(Set<ServerUrl> urls) -> peers = probe(urls, data.identity());
                    case ReadLog() -> data = data.withHistory(volume.readHistory());
                    case ReadArchive() -> {
                        backup = archive().read();
                        backupNanos = System.nanoTime();
                        isBackupFresh = true;
                        peers = Map.of();
                    }
                    case Wait(String reason) -> {
                        openMonitoring();
                        pause(reason);
                        peers = Map.of();
                        isBackupFresh = false;
                        backup = hasPassed(backupNanos, ARCHIVE_INTERVAL) ? null : backup;
                    }
                    case Refuse(String reason) -> throw new BootstrapException(reason);
                    case MoveAside(), Discard() -> {
                        log(action, evidence);
                        empty(action instanceof MoveAside);
                        data = inspectVolume();
                        peers = Map.of();
                    }
                    case Start _, Force _, Join _, Restore _, Form() -> {
                        Result result = begin(action, evidence);
                        if (result != null) {
                            volume.writeSetAside(policy.setAside());
                            return result;
                        }
                        peers = Map.of();
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new BootstrapException("interrupted while waiting for the cluster: " + waitLog.lastReason(), e);
        }
    }

    private static boolean hasPassed(long sinceNanos, Duration duration) {
        return System.nanoTime() - sinceNanos >= duration.toNanos();
    }

    // ---- Evidence

    private Evidence.Data inspectVolume()
            throws BootstrapException, ConfigException, ListenException, UnusableFilesException {
        boolean forceHandled = policy.isAuto() && volume.isForceHandled();
        if (Identity.existsIn(volume.dataDir())) {
            boolean hasState = !policy.isAuto() || volume.hasState();
            Outdated outdated = Outdated.read(volume.dataDir());
            if (outdated != null && !policy.histories().applies(outdated)) {
                Outdated.delete(volume.dataDir());
                outdated = null;
            }
            boolean setAsideHandled = volume.readSetAside().equals(policy.setAside());
            return new Evidence.Data(
                    Identity.read(volume.dataDir()), hasState, null, outdated, forceHandled, setAsideHandled, "", "");
        } else if (!policy.isAuto()) {
            return emptyVolume(false, null);
        }
        state = "this member is empty";
        waitLog = new WaitLog(state + " and waits for its cluster");
        validateForJoining();
        MemberInitializer.prepareEmpty(volume.dataDir(), volume.logDirectory());
        Evidence.Data data = emptyVolume(forceHandled, volume.findOtherData());
        listen(data);
        return data;
    }

    private Evidence.Data emptyVolume(boolean forceHandled, @Nullable Path otherData) {
        String removedData = Objects.toString(volume.findRemovedData(), "");
        return new Evidence.Data(
                null, false, null, null, forceHandled, false, Objects.toString(otherData, ""), removedData);
    }

    private void validateForJoining() throws BootstrapException, ConfigException {
        InitialCluster initial = policy.initial();
        if (!initial.peerUrlsExcept(policy.name()).isEmpty()
                && JoinProtocol.requiresClientCredentials(config)
                && !JoinProtocol.requiresCertificate(config.peer().tls())) {
            throw new BootstrapException(
                    "with client certificates or --root-password-file, --initial-cluster-state=auto"
                            + " needs peer certificates (--peer-trusted-ca-file)");
        }
        if (initial.members().containsKey(policy.name())) {
            initial.checkMember(policy.name(), config.peer().advertiseUrls(), new RetryingResolver());
        }
    }

    private void listen(Evidence.Data data) throws ConfigException, ListenException {
        Map<String, String> headers = JoinProtocol.encodeEmpty(new PeerState.Empty(
                JoinProtocol.fingerprint(policy.initial(), policy.name()),
                policy.nonce(),
                data.otherData(),
                data.removedData()));
        HttpHandler empty = exchange -> JoinProtocol.respond(exchange, 503, "this member is empty\n", headers);
        closers.push(ports.openPeerPort(loops(), empty, this::onCaller));
        listeningSinceNanos = System.nanoTime();
        openMonitoring();
    }

    private void openMonitoring() throws ConfigException, ListenException {
        if (!isMonitored) {
            report("probing the other members");
            closers.push(ports.openMonitoring(() -> notReadyReason));
            isMonitored = true;
        }
    }

    private void onCaller(List<ServerUrl> urls) {
        for (ServerUrl url : urls) {
            if (callers.size() < MAX_CALLERS || callers.containsKey(url)) {
                callers.put(url, System.nanoTime());
            }
        }
    }

    private Map<ServerUrl, PeerState> probe(Set<ServerUrl> urls, @Nullable Identity self)
            throws BootstrapException, InterruptedException {
        return client().probe(List.copyOf(urls), self == null ? null : self.memberId());
    }

    private EventLoops loops() {
        if (loops == null) {
            loops = EventLoops.create(1);
            closers.push(loops::close);
        }
        return loops;
    }

    private JoinClient client() {
        if (client == null) {
            client = new JoinClient(config, loops());
        }
        return client;
    }

    private StartArchive archive() throws BootstrapException {
        if (archive == null) {
            archive = new StartArchive(Objects.requireNonNull(config.backup()));
            closers.push(archive::close);
        }
        return archive;
    }

    // ---- Actions

    private void log(StartAction action, Evidence evidence) {
        Identity identity = evidence.data().identity();
        Evidence.Backup backup = evidence.archive();
        LOG.atInfo()
                .addKeyValue("decision", action.getClass().getSimpleName())
                .addKeyValue("volume", identity == null ? "empty" : "member " + identity.memberId())
                .addKeyValue(
                        "peers",
                        evidence.peers().entrySet().stream()
                                .map(peer ->
                                        peer.getKey() + " " + peer.getValue().describe())
                                .toList())
                .addKeyValue(
                        "backup",
                        backup == null
                                ? "not read"
                                : backup.histories().copies().stream()
                                        .map(history -> history.name() + " up to " + history.description())
                                        .toList())
                .log("decided how this member starts");
    }

    private void pause(String reason) throws InterruptedException {
        report(reason);
        waitLog.report(reason);
        onWait.accept(state + ": " + reason);
        LockSupport.parkNanos(RETRY_DELAY.toNanos());
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    private void report(String reason) {
        notReadyReason = state + ": " + reason;
    }

    private void empty(boolean keepData) throws UnusableFilesException {
        markForceHandled();
        if (keepData) {
            Path moved = MemberInitializer.moveAside(volume.dataDir(), volume.logDirectory());
            LOG.atWarn()
                    .addKeyValue("path", moved)
                    .log("moved the data of this member aside; it continues as an empty member");
        } else {
            MemberInitializer.discard(volume.dataDir(), volume.logDirectory());
        }
    }

    /**
     * If {@code --force-new-cluster} stays set, it must not force a new cluster at a later start, when the peers may
     * merely be unreachable.
     */
    private void markForceHandled() throws UnusableFilesException {
        if (policy.isAuto() && !policy.force().isEmpty()) {
            volume.setForceHandled(true);
        }
    }

    /** Returns null if the leader has not admitted this member. */
    private @Nullable Result begin(StartAction action, Evidence evidence)
            throws BootstrapException, UnusableFilesException, InterruptedException {
        if (action instanceof Force force) {
            log(action, evidence);
            return force(force);
        }
        markForceHandled();
        if (action instanceof Join(PeerState.Quorum quorum)) {
            Bootstrap joined = join(quorum);
            if (joined == null) {
                return null;
            }
            log(action, evidence);
            return new Result(joined, false, null);
        }
        if (policy.isAuto() || evidence.archive() != null) {
            log(action, evidence);
        }
        if (action instanceof Start(String warning)) {
            if (!warning.isEmpty()) {
                LOG.atWarn().addKeyValue("reason", warning).log("ignoring --force-new-cluster");
            }
            return new Result(writeInitialState(Bootstrapper.resolve(config)), false, null);
        }
        if (policy.isAuto()) {
            report("bootstrapping the cluster");
            LOG.atInfo()
                    .addKeyValue("initial-cluster", policy.initial().text())
                    .log("all initial members are empty; bootstrapping the cluster");
        }
        Bootstrap bootstrap = policy.isAuto()
                ? Bootstrap.forNewCluster(
                        policy.initial().filter((member, _) -> member.equals(policy.name())), policy.name())
                : Bootstrapper.resolve(config);
        if (action instanceof Restore(Copy history)) {
            Upload restored = archive().restore(history, initializer(bootstrap), clock);
            return new Result(Bootstrapper.resolve(config), false, restored);
        }
        if (evidence.archive() != null && policy.restore() == BackupConfig.Restore.IF_EXISTS) {
            LOG.warn("found no backup to restore; starting empty");
        }
        return new Result(writeInitialState(bootstrap), false, null);
    }

    private Result force(Force force) throws BootstrapException, UnusableFilesException {
        Bootstrap bootstrap = Bootstrapper.resolve(config);
        MemberInitializer.forceNewCluster(
                volume.dataDir(),
                volume.logDirectory(),
                force.knownRevision(),
                force.losesChanges() || config.cluster().bump().isPositive(),
                clock.millis());
        Outdated.delete(volume.dataDir());
        markForceHandled();
        if (!force.abandoned().isEmpty()) {
            archive().abandon(force.abandoned());
        }
        return new Result(bootstrap, true, null);
    }

    /** A sole member that starts as etcd would needs no initial state. */
    private Bootstrap writeInitialState(Bootstrap bootstrap) throws UnusableFilesException {
        int voters = bootstrap.voters().size();
        if (voters > (policy.isAuto() ? 0 : 1) && !Identity.existsIn(volume.dataDir())) {
            initializer(bootstrap).bootstrap();
        }
        return bootstrap;
    }

    private MemberInitializer initializer(Bootstrap bootstrap) {
        return new MemberInitializer(
                volume.dataDir(), volume.logDirectory(), bootstrap.identity(), bootstrap.members());
    }

    private @Nullable Bootstrap join(PeerState.Quorum quorum) throws BootstrapException, InterruptedException {
        MembersClient.Cluster cluster = quorum.cluster();
        var request = new JoinProtocol.Request(
                policy.name(),
                policy.ownUrls(),
                policy.isReplica(),
                policy.initial().token(),
                cluster.id(),
                policy.nonce());
        MemberId self;
        try {
            self = client().join(quorum, request);
        } catch (IOException e) {
            pause(String.valueOf(e.getMessage()));
            return null;
        }
        LOG.atInfo()
                .addKeyValue("cluster-id", Long.toHexString(cluster.id()))
                .addKeyValue("local-member-id", self.toString())
                .log("joined the cluster as a learner");
        List<Member> members = new ArrayList<>(cluster.members());
        members.removeIf(request::sharesUrlWith);
        members.add(request.toLearner(self));
        return new Bootstrap(new Identity(cluster.id(), self), List.of(), members);
    }

    /** Releases the ports. */
    @Override
    public void close() {
        Supervisor.runAll(closers.toArray(Runnable[]::new));
    }
}
