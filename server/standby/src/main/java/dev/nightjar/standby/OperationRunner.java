/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.base.ThreadTracker;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.config.StandbyConfig;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.mvcc.stamp.RevisionBump;
import dev.nightjar.proto.internal.ForcedPromotion;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.standby.SourceMember.Responses;
import dev.nightjar.standby.policy.LocalState;
import dev.nightjar.standby.policy.LoggedFences;
import dev.nightjar.standby.policy.OperationResult;
import dev.nightjar.standby.policy.OperationResult.Done;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.StreamEnd;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.SourceAddresses;
import dev.nightjar.standby.policy.SourceCosts;
import dev.nightjar.standby.policy.StandbyAction;
import dev.nightjar.standby.policy.StandbyAction.HashTarget;
import dev.nightjar.standby.policy.StandbyAction.LeaseScope;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyEvent;
import dev.nightjar.standby.policy.StandbyPolicy;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the operations of {@link StandbyPolicy} during one term, each on a thread that may block, and reports their
 * results as events. It does not retry, and decides nothing. Thread-safe.
 */
final class OperationRunner implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(OperationRunner.class);

    private static final int RELEASES_PER_ENTRY = 4096;

    private final @Nullable StandbyConfig config;
    private final HostCluster cluster;
    private final StandbyLog log;
    private final Snapshots snapshots;
    private final SourceProgress progress;
    private final Consumer<StandbyEvent> events;
    private final ThreadTracker threads = new ThreadTracker();
    private final ExecutorService executor = Executors.newCachedThreadPool(threads.factory("nightjar-standby"));

    private volatile boolean closed;
    private volatile @Nullable SourceCluster source;
    private volatile @Nullable Connection connection;
    private volatile @Nullable EtcdWatch watch;

    /** The connected member of the source, and the helpers whose state is tied to this connection. */
    private record Connection(
            SourceCluster source,
            SourceMember member,
            boolean etcd,
            Verifier verifier,
            LeaseSync leases,
            UserSync users) {}

    /** @param config null if this member has no {@code --standby-of} */
    OperationRunner(
            @Nullable StandbyConfig config,
            HostCluster cluster,
            StandbyLog log,
            Snapshots snapshots,
            SourceProgress progress,
            Consumer<StandbyEvent> events) {
        this.config = config;
        this.cluster = cluster;
        this.log = log;
        this.snapshots = snapshots;
        this.progress = progress;
        this.events = events;
    }

    /** Starts an operation. Does not block. */
    void start(Operation operation) {
        executor.execute(() -> events.accept(new StandbyEvent.Completed(operation, resultOf(operation))));
    }

    /** See {@link StandbyAction.Disconnect}. Does not block. */
    void disconnect() {
        SourceCluster current = source;
        if (current != null) {
            current.abort();
        }
    }

    /** See {@link StandbyAction.StopWatch}. Does not block. */
    void stopWatch() {
        EtcdWatch current = watch;
        if (current != null) {
            current.stop();
        }
    }

    /** See {@link LocalState#receivedRevision}. */
    long receivedRevision() {
        EtcdWatch current = watch;
        return current == null ? 0 : current.receivedRevision();
    }

    /**
     * Returns the revision that a linearizable read must see. Blocks.
     *
     * @throws StandbyException if the source has been fenced, because newer writes may then have gone elsewhere
     */
    long readRevision() {
        SourceMember member = connection().member;
        long revision = member.revisionFrom(log.revision());
        // The member has now applied every alarm that was raised before this call.
        if (!LoggedFences.others(log.state(), Fence.in(member.status())).isEmpty()) {
            throw StandbyException.refused(LoggedFences.FENCED_BY_OTHER);
        }
        return revision;
    }

    private Connection connection() {
        Connection current = connection;
        if (current == null) {
            throw StandbyException.transientFailure("the standby is not connected to its source");
        }
        return current;
    }

    private OperationResult resultOf(Operation operation) {
        try {
            return operation instanceof StandbyAction.Command command
                    ? commit(command)
                    : operation instanceof StandbyAction.Connect ? connect() : call(operation, connection());
        } catch (IOException e) {
            return StandbyException.refused(FileErrors.describe(e)).toResult();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return StandbyException.of(new CancellationException()).toResult();
        } catch (RuntimeException e) {
            return StandbyException.of(e).toResult();
        }
    }

    // ---- Commands

    private OperationResult commit(StandbyAction.Command command) {
        switch (command) {
            case StandbyAction.Settle _ -> log.settle();
            case StandbyAction.Save(StandbyState expected, StandbyState next) -> {
                return Done.of(log.compareAndSet(expected, withContact(next).build()));
            }
            case StandbyAction.Compact(long revision) -> log.compact(revision);
            case StandbyAction.Force(StandbyState next) -> force(withContact(next));
            case StandbyAction.ReleaseLeases _ -> releaseLeases();
        }
        return Done.COMPLETE;
    }

    /**
     * Adds the last contact with the source, but only before a promotion. Afterwards, the logged source revision
     * belongs to the reported conflict and must not be overwritten.
     */
    private StandbyState.Builder withContact(StandbyState state) {
        StandbyState.Builder next = state.toBuilder();
        if (log.registries().standby().isReadOnly()) {
            progress.addContact(next.getStatusBuilder());
        }
        return next;
    }

    private void force(StandbyState.Builder next) {
        long highest = Math.max(log.revision(), next.getStatus().getSourceRevision());
        long lastMillis = log.store().times().lastMillis();
        long revision =
                new RevisionBump(highest, lastMillis == 0 ? cluster.millis() : lastMillis).next(cluster.millis());
        log.commit(StandbyCommand.newBuilder()
                .setForce(ForcedPromotion.newBuilder().setState(next).setRevision(revision)));
    }

    private void releaseLeases() {
        long[] ids = log.registries().lessor().all().stream()
                .filter(Lease::isHeld)
                .mapToLong(Lease::id)
                .toArray();
        for (int start = 0; start < ids.length; start += RELEASES_PER_ENTRY) {
            long[] some = Arrays.copyOfRange(ids, start, Math.min(ids.length, start + RELEASES_PER_ENTRY));
            log.await(log.propose(CommandType.LEASE_RENEW, new LeaseRenewals(some, Lessor.NO_TIME).encode()));
        }
    }

    // ---- Connecting

    private OperationResult connect() {
        closeSource();
        long clusterId = log.status().getSourceClusterId();
        try {
            SourceCluster opened = openSource();
            SourceMember member = opened.connect(clusterId);
            Connection connected = new Connection(
                    opened,
                    member,
                    member.isEtcd(),
                    new Verifier(cluster, log, opened::isAborted),
                    new LeaseSync(member, log),
                    new UserSync(member, log));
            connection = connected;
            return new OperationResult.Connected(connected.etcd);
        } catch (RuntimeException e) {
            log.requireLeading();
            List<CompletableFuture<SourceAddress>> probes = SourceAddresses.of(log.state()).stream()
                    .map(address -> CompletableFuture.supplyAsync(() -> probe(address, clusterId), executor))
                    .toList();
            return new OperationResult.Unreachable(
                    StandbyException.of(e).toResult(),
                    probes.stream().map(CompletableFuture::join).toList());
        }
    }

    private SourceCluster openSource() {
        if (config == null) {
            throw StandbyException.refused("the standby's leader runs without --standby-of");
        }
        SourceCluster opened = new SourceCluster(config, log.state(), cluster.clusterId());
        source = opened;
        if (closed) {
            opened.abort();
        }
        return opened;
    }

    private SourceAddress probe(SourceAddress address, long clusterId) {
        boolean own = address.getPeer()
                && cluster.registries().members().all().stream()
                        .flatMap(member -> member.getPeerURLsList().stream())
                        .anyMatch(url -> SourceAddresses.isSame(url, address.getUrl()));
        if (own) {
            return address.toBuilder().setOutcome(Outcome.THIS_CLUSTER).build();
        }
        SourceAddress tried = AddressProbe.probe(address);
        SourceCluster opened = source;
        return opened != null && tried.getOutcome() == Outcome.RESPONDED ? opened.identify(tried, clusterId) : tried;
    }

    private void closeSource() {
        SourceCluster old = source;
        source = null;
        connection = null;
        if (old != null) {
            old.close();
        }
    }

    // ---- Calls

    private OperationResult call(Operation operation, Connection current) throws IOException, InterruptedException {
        SourceMember member = current.member;
        return switch (operation) {
            case StandbyAction.Poll(boolean testFence) -> poll(member, testFence);
            case StandbyAction.RaiseFence(long id) -> {
                LOG.warn("fencing the source with a CORRUPT alarm");
                Fence.raise(member, id);
                yield Done.COMPLETE;
            }
            case StandbyAction.LiftFence(long id) -> {
                Fence.lift(member, id);
                LOG.warn("removed the fence (CORRUPT alarm) from the source, because the promotion was not completed");
                yield Done.COMPLETE;
            }
            case StandbyAction.ReadChangedKeys(long after, long last, boolean mayScan) ->
                new OperationResult.ChangedKeys(ChangedKeys.read(member, after, last, mayScan));
            case StandbyAction.Verify(boolean byHash) ->
                verdict(byHash ? current.verifier.compareHashes(member) : current.verifier.compareLastChanges(member));
            case StandbyAction.Follow(Duration snapshotTimeout) -> follow(current, snapshotTimeout);
            case StandbyAction.CompareHashes(HashTarget target) -> compareHashes(current, target);
            case StandbyAction.CopyLeases(LeaseScope scope, boolean throttled) ->
                Done.of(
                        scope == LeaseScope.UNKNOWN_TTLS
                                ? current.leases.copyUnknown()
                                : current.leases.copyAll(scope == LeaseScope.LIST_AND_ALL_TTLS, throttled));
            case StandbyAction.CopyPermissions _ -> {
                current.users.copyPermissions();
                yield new OperationResult.AuthRevision(current.users.revision());
            }
            case StandbyAction.CopyPasswords(Duration timeout) -> {
                try (SourceMember other = connectToFollower(current)) {
                    current.users.copyPasswords(snapshots.readAuth(other, log, timeout));
                }
                yield new OperationResult.AuthRevision(current.users.revision());
            }
            case StandbyAction.Command _, StandbyAction.Connect _ ->
                throw new IllegalArgumentException("not a call: " + operation);
        };
    }

    private SourceStatus poll(SourceMember member, boolean testFence) {
        SourceStatus status = member.poll(
                log.registries().standby().isReadOnly()
                        ? log.store().compactedRevision()
                        : log.state().getSourceCompactedRevision(),
                testFence ? log.state().getLastFence() : 0);
        if (log.status().getState() != State.HALTED) {
            progress.record(status.revision(), log.revision(), cluster.millis());
        }
        return status;
    }

    private static Verdict verdict(boolean equal) {
        return equal ? Verdict.EQUAL : Verdict.UNKNOWN;
    }

    /**
     * Prefers another follower for a hash or a snapshot, which would delay the changes from the connected member. The
     * connected member may also have become the leader.
     */
    private static SourceMember connectToFollower(Connection current) {
        return current.source.connect(current.member.clusterId(), current.member.memberId());
    }

    private static Verdict compareHashes(Connection current, HashTarget target) {
        if (target == HashTarget.CONNECTED_MEMBER) {
            return verdict(current.verifier.compareHashes(current.member));
        }
        try (SourceMember other = connectToFollower(current)) {
            return target == HashTarget.FOLLOWER_ONLY && other.wasLeader()
                    ? Verdict.NO_FOLLOWER
                    : verdict(current.verifier.compareHashes(other));
        }
    }

    private OperationResult follow(Connection current, @Nullable Duration snapshotTimeout)
            throws IOException, InterruptedException {
        log.settle();
        if (current.etcd
                && snapshotTimeout == null
                && current.member.revision() - log.revision() > SourceCosts.MAX_BACKLOG_REVISIONS) {
            return StreamEnd.BEHIND; // this process has stalled since the decision
        }
        // The watch is opened before the snapshot is taken, so that it covers all later changes.
        try (EtcdWatch opened = current.etcd
                ? new EtcdWatch(current.member, snapshotTimeout == null ? log.revision() + 1 : 0, cluster.directory())
                : null) {
            watch = opened;
            if (snapshotTimeout != null && !snapshots.load(current.member, log, snapshotTimeout)) {
                return StreamEnd.NO_SPACE;
            }
            LOG.atInfo().addKeyValue("revision", log.revision()).log("following the source");
            events.accept(new StandbyEvent.Streaming());
            return opened != null ? opened.copy(log, this::hasSpace) : copySubscription(current.member);
        } finally {
            watch = null;
        }
    }

    private boolean hasSpace() {
        return cluster.checkCapacity() == null;
    }

    /** Unlike a watcher of etcd, a subscriber that is behind costs the source no more than the changes that it reads. */
    private StreamEnd copySubscription(SourceMember member) {
        try (Responses responses = member.subscribeAfter(log.revision())) {
            ChangeWriter writer = new ChangeWriter(log, responses::wake);
            while (hasSpace()) {
                log.requireLeading();
                byte[] message = responses.poll();
                if (message == null) {
                    writer.onIdle();
                    var _ = responses.await(StandbyLog.POLL_MILLIS);
                } else {
                    add(Rpc.parse(SubscribeResponse.parser(), message), writer);
                }
            }
            writer.finish();
            return StreamEnd.NO_SPACE;
        }
    }

    private static void add(SubscribeResponse response, ChangeWriter writer) {
        if (response.hasReset() && response.getReset().getReason() != Reset.Reason.INITIAL) {
            throw StandbyException.transientFailure("the source has reset the subscription: "
                    + response.getReset().getReason());
        }
        response.getChanges().getEventsList().forEach(writer::add);
        if (response.getResumeRevision() != 0) {
            writer.endRevision();
        }
    }

    /** Waits until no operation proposes anything. Call it only when this member no longer leads in the term. */
    @Override
    public void close() {
        closed = true;
        disconnect();
        executor.shutdown();
        threads.join();
        closeSource();
    }
}
