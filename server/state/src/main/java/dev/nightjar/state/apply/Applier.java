/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static dev.nightjar.state.ProtoParser.parse;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.ResponseBudget.Reservation;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.CommandCodec.Command;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.auth.Access;
import dev.nightjar.state.auth.AuthStore;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.RequestPermissions;
import dev.nightjar.state.cluster.AlarmRegistry;
import dev.nightjar.state.cluster.ClusterVersion;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.watch.WatchableStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies committed log entries. This is the only place where replicated state changes. Confined to the apply thread.
 *
 * <p>A batch consists of any number of {@link #apply} calls and one {@link #commit}. The guarantees to clients depend
 * on the order in which a batch becomes visible:
 *
 * <ol>
 *   <li>it is written to the {@link StoreWriter} as one frame;
 *   <li>its changes are appended to the history of the {@link WatchableStore};
 *   <li>the published revision advances, so a client that sees revision N can read and watch all writes up to N;
 *   <li>the caller dispatches the results to the writers;
 *   <li>the caller {@linkplain #wakeWatches wakes} the event loops that have watchers.
 * </ol>
 */
public final class Applier {

    /** Receives the latency of each command. Called on the apply thread; must not block. */
    public interface ApplyObserver {
        ApplyObserver NONE = new ApplyObserver() {
            @Override
            public long nanoTime() {
                return 0;
            }

            @Override
            public void onApplied(Command command, Result result, long nanos) {}
        };

        /** Returns the time of the clock that commands are measured with. */
        long nanoTime();

        /** Called after a command has been applied or rejected. */
        void onApplied(Command command, Result result, long nanos);
    }

    private final StoreWriter store;
    private final WatchableStore watches;
    private final Registries registries;
    private final AlarmRegistry alarms;
    private final Lessor lessor;
    private final KvApplier kv;
    private final StandbyApplier standby;
    private final OperationCounts counts = new OperationCounts();
    private final ResponseBudget budget;
    private final ApplyObserver observer;

    /** The highest revision compacted by the current batch, or -1. */
    private long compactingRevision = -1;

    // The current entry, and the last one that is complete.
    private long term;
    private long previousIndex;
    private long previousTerm;

    public Applier(
            StoreWriter store,
            WatchableStore watches,
            Registries registries,
            ResponseBudget budget,
            ApplyObserver observer,
            StagingArea staging) {
        this(store, watches, registries, budget, observer, staging, KvApplier.MAX_ENTRY_GROWTH_BYTES);
    }

    Applier(
            StoreWriter store,
            WatchableStore watches,
            Registries registries,
            ResponseBudget budget,
            ApplyObserver observer,
            StagingArea staging,
            long maxGrowthBytes) {
        this.store = store;
        this.watches = watches;
        this.registries = registries;
        this.budget = budget;
        this.observer = observer;
        this.alarms = registries.alarms();
        this.lessor = registries.lessor();
        this.kv = new KvApplier(store, lessor, counts, maxGrowthBytes);
        this.standby = new StandbyApplier(store, registries, kv, staging, new StandbyApplier.Target() {
            @Override
            public @Nullable ApiError compact(long revision) {
                return Applier.this.compact(revision).errorOrNull();
            }

            @Override
            public void install(Path checkpoint) throws IOException {
                if (previousIndex > store.appliedIndex()) {
                    publish(previousIndex, previousTerm);
                }
                replaceState(checkpoint);
            }
        });
    }

    /** Announces the log entry that is applied next, which may start an epoch. */
    public void beginEntry(long index, long term, ByteBuffer entry) {
        this.term = term;
        registries.epochs().beginEntry(index, term, CommandCodec.originOf(entry).number());
    }

    /**
     * Applies the commands of the log entry with the given index.
     *
     * @param results receives one result per command, in order, and must release their memory to the budget
     * @throws IllegalStateException if this version cannot decode the entry
     */
    public void apply(long index, ByteBuffer entry, Consumer<Result> results) {
        apply(index, entry, budget::newReservation, results);
    }

    /** Applies the commands of a log entry without building responses. */
    public void apply(long index, ByteBuffer entry) {
        apply(index, entry, () -> Reservation.DISCARDED, Result::discard);
    }

    private void apply(long index, ByteBuffer entry, Supplier<Reservation> reservations, Consumer<Result> results) {
        long millis = CommandCodec.timeOf(entry);
        if (millis != 0) {
            store.startTimes(millis);
            if (store.currentDigest() == HistoryDigest.NONE && CommandCodec.startsDigest(entry)) {
                start(CommandCodec.originOf(entry).number(), millis);
            }
        }
        int count = CommandCodec.readEntryHeader(entry);
        kv.beginEntry(millis);
        store.limitListedBytes(watches.wantedBytes());
        long startNanos = observer.nanoTime();
        for (int i = 0; i < count; i++) {
            Command command = CommandCodec.readCommand(entry);
            try {
                Result result = dispatch(index, millis, command, reservations.get());
                long endNanos = observer.nanoTime();
                observer.onApplied(command, result, endNanos - startNanos);
                startNanos = endNanos;
                results.accept(result);
            } catch (IOException e) {
                throw new IllegalStateException("cannot decode " + command.type() + " command in the log", e);
            }
        }
        previousIndex = index;
        previousTerm = term;
    }

    private void start(long nonce, long millis) {
        if (InitialState.start(store, nonce, millis)) {
            compactAll();
        }
    }

    private Result bumpRevision(byte[] body, long millis) {
        if (InitialState.bump(store, body, millis)) {
            compactAll();
        }
        return new Result.Ok(store.currentRevision());
    }

    private void compactAll() {
        compactingRevision = store.currentRevision();
        store.compact(compactingRevision);
    }

    /** Ends the batch and makes its changes readable. Watchers see them after the next {@link #wakeWatches}. */
    public void commit(long appliedIndex, long appliedTerm) {
        publish(appliedIndex, appliedTerm);
        standby.deleteGarbage();
    }

    private void publish(long appliedIndex, long appliedTerm) {
        watches.append(store.commit(appliedIndex, appliedTerm));
        if (compactingRevision >= 0) {
            watches.beforeCompaction(compactingRevision);
            compactingRevision = -1;
        }
        store.publish();
        lessor.startGranted();
    }

    /**
     * Replaces the state with a Raft snapshot. Watchers catch up from the snapshot's history, or are canceled if the
     * revisions that they need are compacted in it.
     *
     * @throws IOException if the snapshot is corrupt or not newer; the state is then unchanged
     */
    public void install(Path snapshot) throws IOException {
        lessor.demote();
        replaceState(snapshot);
    }

    private void replaceState(Path snapshot) throws IOException {
        LeaseTable leases = new LeaseTable();
        store.install(snapshot, leases);
        registries.reload(leases);
        watches.append(List.of(Change.gap(store.currentRevision())));
        if (store.currentCompactedRevision() > store.compactedRevision()) {
            watches.beforeCompaction(store.currentCompactedRevision());
        }
        registries.epochs().reload(store::publish);
        registries.standby().reload(); // last, because a standby serves once this says that it has data
        standby.onInstalled();
    }

    /** Returns whether the state includes a file outside the store, in which case no Raft snapshot can be taken now. */
    public boolean isStaging() {
        return registries.standby().staged() != null;
    }

    /** Notifies the watch shards. Call this after dispatching the results, so that fan-out does not delay writers. */
    public void wakeWatches() {
        watches.wake();
    }

    public OperationCounts counts() {
        return counts;
    }

    private Result dispatch(long index, long millis, Command command, Reservation reservation) throws IOException {
        if (alarms.isRaised(AlarmType.CORRUPT) && isBlockedByCorruption(command.type())) {
            return new Result.Failed(ApiError.CORRUPT);
        }
        if (registries.standby().isReadOnly() && isClientWrite(command)) {
            return new Result.Failed(ApiError.STANDBY);
        }
        ByteBuffer body = command.bodyView();
        RequestPermissions permissions = registries.permissions(command.caller());
        kv.setAuthor(command.caller().author());
        return switch (command.type()) {
            case PUT -> put(ProtoParser.parseAliased(PutRequest.parser(), body), permissions, reservation);
            case DELETE_RANGE -> deleteRange(parse(DeleteRangeRequest.parser(), body), permissions, reservation);
            case TXN -> txn(parse(TxnRequest.parser(), body), permissions, reservation);
            case COMPACTION -> compact(parse(CompactionRequest.parser(), body).getRevision());
            case LEASE_GRANT, LEASE_REVOKE, LEASE_EXPIRE, AUTH -> changeRows(index, millis, command, permissions);
            case LEASE_RENEW -> leaseRenew(LeaseRenewals.decode(command.body()));
            case LEASE_CLOCK -> {
                lessor.applyTimestamp(LeaseCommand.decode(command.body()).millis());
                yield new Result.Leased(store.currentRevision(), 0);
            }
            case ALARM -> alarm(parse(AlarmRequest.parser(), body));
            case MEMBER_SET -> {
                registries.members().set(parse(Member.parser(), body));
                registries.epochs().startEpoch();
                yield new Result.Ok(store.currentRevision());
            }
            case MEMBER_CHANGE -> changeMembers(MemberChange.decode(command.body()));
            case DOWNGRADE -> downgrade(parse(DowngradeRequest.parser(), body));
            case STANDBY -> okOrFailed(standby.apply(index, term, millis, parse(StandbyCommand.parser(), body)));
            case REVISION_BUMP -> bumpRevision(command.body(), millis);
            case FORCE_NEW_CLUSTER -> {
                ForcedCluster.decode(command.body()).applyTo(store, registries);
                yield new Result.MembersChanged(registries.members().all());
            }
            case CLUSTER_VERSION -> {
                registries.version().set(new String(command.body(), StandardCharsets.US_ASCII));
                yield new Result.Ok(store.currentRevision());
            }
        };
    }

    /** Applies a command whose rows belong into a backup. */
    private Result changeRows(long index, long millis, Command command, RequestPermissions permissions)
            throws IOException {
        byte[] body = command.body();
        store.setRowTime(millis);
        Result result = switch (command.type()) {
            case LEASE_GRANT -> leaseGrant(LeaseCommand.decode(body));
            case LEASE_REVOKE ->
                leaseRevoke(parse(LeaseRevokeRequest.parser(), body).getID(), permissions);
            case LEASE_EXPIRE -> leaseExpire(LeaseCommand.decode(body));
            default -> auth(command.caller(), body, index);
        };
        store.clearRowTime();
        return result;
    }

    /** Keys are frozen while members may have diverged. Members and alarms can still be repaired and leases renewed. */
    private static boolean isBlockedByCorruption(CommandType type) {
        return switch (type) {
            case PUT, DELETE_RANGE, TXN, COMPACTION, LEASE_GRANT, LEASE_REVOKE, LEASE_EXPIRE -> true;
            case MEMBER_SET,
                    MEMBER_CHANGE,
                    ALARM,
                    LEASE_RENEW,
                    LEASE_CLOCK,
                    AUTH,
                    DOWNGRADE,
                    CLUSTER_VERSION,
                    REVISION_BUMP,
                    FORCE_NEW_CLUSTER,
                    STANDBY -> false;
        };
    }

    /** Returns whether a command changes what a standby copies from its source. */
    private static boolean isClientWrite(Command command) {
        return command.type() == CommandType.AUTH
                ? AuthChange.of(command.body()) != AuthChange.LOGIN
                : isBlockedByCorruption(command.type());
    }

    private Result put(PutRequest put, RequestPermissions permissions, Reservation reservation) {
        if (alarms.isRaised(AlarmType.NOSPACE)) {
            return new Result.Failed(ApiError.NO_SPACE);
        }
        byte[] key = put.getKey().toByteArray();
        ApiError denied = permissions.checkPut(key, put.getLease(), put.getPrevKv());
        return denied == null ? kv.put(key, put, reservation) : new Result.Failed(denied);
    }

    private Result deleteRange(DeleteRangeRequest request, RequestPermissions permissions, Reservation reservation) {
        ApiError denied = permissions.check(request);
        return denied == null ? kv.deleteRange(request, reservation) : new Result.Failed(denied);
    }

    private Result txn(TxnRequest request, RequestPermissions permissions, Reservation reservation) {
        if (alarms.isRaised(AlarmType.NOSPACE) && RequestChecks.cost(request) > 0) {
            return new Result.Failed(ApiError.NO_SPACE);
        }
        ApiError denied = permissions.check(request);
        return denied == null ? kv.txn(request, reservation) : new Result.Failed(denied);
    }

    private Result compact(long revision) {
        try {
            store.compact(revision);
            compactingRevision = revision;
            return new Result.Compacted(store.currentRevision());
        } catch (RevisionCompactedException e) {
            return new Result.Failed(ApiError.COMPACTED);
        } catch (FutureRevisionException e) {
            return new Result.Failed(ApiError.FUTURE_REVISION);
        }
    }

    private Result leaseGrant(LeaseCommand command) {
        if (alarms.isRaised(AlarmType.NOSPACE)) {
            return new Result.Failed(ApiError.NO_SPACE);
        }
        if (lessor.find(command.id()) != null) {
            return new Result.Failed(ApiError.LEASE_EXISTS);
        }
        lessor.grant(command.id(), command.ttlSeconds(), command.millis());
        counts.leasesGranted.increment();
        return new Result.Leased(store.currentRevision(), command.ttlSeconds());
    }

    private Result leaseRevoke(long id, RequestPermissions permissions) {
        ApiError denied = permissions.checkLease(Access.WRITE, id);
        return denied == null ? removeLease(lessor.find(id)) : new Result.Failed(denied);
    }

    /** Has no effect if the lease was renewed or granted again after the leader proposed the expiry. */
    private Result leaseExpire(LeaseCommand command) {
        kv.setAuthor(Author.lease(command.id()));
        Lease lease = lessor.find(command.id());
        return removeLease(lease != null && lease.recordedMillis() == command.millis() ? lease : null);
    }

    private Result removeLease(@Nullable Lease lease) {
        if (lease == null) {
            return new Result.Failed(ApiError.LEASE_NOT_FOUND);
        }
        if (!kv.deleteLeaseKeys(lease)) {
            return new Result.Failed(ApiError.TOO_MANY_REQUESTS);
        }
        lessor.remove(lease);
        counts.leasesRevoked.increment();
        return new Result.Leased(store.currentRevision(), 0);
    }

    private Result leaseRenew(LeaseRenewals renewals) {
        for (long id : renewals.leases()) {
            lessor.recordRenewal(id, renewals.millis());
        }
        return new Result.Leased(store.currentRevision(), 0);
    }

    private Result auth(Caller caller, byte[] body, long index) throws InvalidProtocolBufferException {
        AuthStore auth = registries.auth();
        AuthChange change = AuthChange.of(body);
        if (change == AuthChange.LOGIN) {
            AuthChange.Login login = AuthChange.Login.decode(body);
            String token = login.token(index);
            ApiError error = auth.authenticate(login.user(), token);
            return error == null
                    ? new Result.LoggedIn(store.currentRevision(), auth.view().revision(), token)
                    : new Result.Failed(error);
        }
        ApiError denied = auth.view().checkRoot(caller);
        if (denied == null && change == AuthChange.ROOT_RESET) {
            denied = auth.view().checkRevisionUnchanged(caller);
        }
        return okOrFailed(denied == null ? change.applyTo(auth, body) : denied);
    }

    private Result alarm(AlarmRequest request) {
        boolean wasCorrupt = alarms.isRaised(AlarmType.CORRUPT);
        Result result = new Result.Alarms(store.currentRevision(), alarms.apply(request));
        if (wasCorrupt && !alarms.isRaised(AlarmType.CORRUPT)) {
            registries.epochs().startTimeline(); // clients may have copied keys from the member that had diverged
        }
        return result;
    }

    private Result changeMembers(MemberChange change) {
        ApiError error = change.applyTo(registries.members());
        return error == null ? new Result.MembersChanged(registries.members().all()) : new Result.Failed(error);
    }

    private Result downgrade(DowngradeRequest request) {
        ClusterVersion version = registries.version();
        boolean enable = request.getAction() == DowngradeRequest.DowngradeAction.ENABLE;
        return okOrFailed(enable ? version.enableDowngrade(request.getVersion()) : version.cancelDowngrade());
    }

    private Result okOrFailed(@Nullable ApiError error) {
        return error == null ? new Result.Ok(store.currentRevision()) : new Result.Failed(error);
    }
}
