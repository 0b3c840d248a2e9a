/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.AlarmType;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.api.etcdserverpb.DowngradeRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.CommandCodec.Command;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.auth.RequestPermissions;
import dev.nightjar.core.cluster.AlarmRegistry;
import dev.nightjar.core.cluster.ClusterVersion;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.KvView;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.core.mvcc.ResponseBudget;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import dev.nightjar.core.mvcc.WriteTxn;
import dev.nightjar.core.mvcc.WriteTxn.DeleteResult;
import dev.nightjar.core.watch.WatchableStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Carries out what the log delivers. Owned by the apply thread: the only place where keys, members and alarms change.
 *
 * <p>A batch is any number of {@link #apply} calls and one {@link #commit}. The order inside commit is what every
 * promise to clients rests on: the batch is written to the store as one frame; its changes enter the ring that watchers
 * read; then the published revision moves, so that whoever sees revision N in a header can read all writes up to N and
 * will be told of them. Then the writers get their answers, and last the loops with watchers are woken.
 *
 * <p>Next on a write's way: {@link MvccStore}, through {@link WriteTxn}; of its events: {@link WatchableStore}.
 */
public final class Applier {
    private final MvccStore store;
    private final WatchableStore watches;
    private final MemberRegistry members;
    private final AlarmRegistry alarms;
    private final Registries registries;
    private final Keys keys;
    private final LeaseExecutor leases;
    private final AuthExecutor auth;
    private final OperationCounts counts = new OperationCounts();
    private final EntryGrowth growth;
    private final ResponseBudget answers;
    private final ApplyObserver observer;

    /** The greatest revision that the batch under way compacts, -1 if it compacts nothing. */
    private long compactingRevision = -1;

    public Applier(MvccStore store, WatchableStore watches, Registries registries, ResponseBudget answers) {
        this(store, watches, registries, answers, ApplyObserver.NONE);
    }

    public Applier(
            MvccStore store,
            WatchableStore watches,
            Registries registries,
            ResponseBudget answers,
            ApplyObserver observer) {
        this(store, watches, registries, answers, observer, EntryGrowth.LIMIT);
    }

    /** @param growthLimit see {@link EntryGrowth} */
    Applier(
            MvccStore store,
            WatchableStore watches,
            Registries registries,
            ResponseBudget answers,
            ApplyObserver observer,
            long growthLimit) {
        this.answers = answers;
        this.observer = observer;
        this.store = store;
        this.watches = watches;
        this.registries = registries;
        this.members = registries.members();
        this.alarms = registries.alarms();
        this.growth = new EntryGrowth(growthLimit);
        this.keys = new Keys(store, registries.lessor(), counts, growth);
        this.leases = new LeaseExecutor(keys);
        this.auth = new AuthExecutor(registries.auth(), store::currentRevision);
    }

    /**
     * Carries out the commands of one log entry.
     *
     * @param index the entry's
     * @param results is given one result for each command, in order; who takes it gives back what it holds
     * @throws IllegalStateException if the entry is not one that this version can have written
     */
    public void apply(long index, ByteBuffer entry, Consumer<Result> results) {
        apply(index, entry, () -> new AnswerShare(answers), results);
    }

    /** Carries out the commands of one log entry whose results nobody waits for. */
    public void apply(long index, ByteBuffer entry) {
        apply(index, entry, AnswerShare::unwanted, Result::drop);
    }

    private void apply(long index, ByteBuffer entry, Supplier<AnswerShare> shares, Consumer<Result> results) {
        int count = CommandCodec.takeEntryHeader(entry);
        growth.beginEntry();
        long beginNanos = observer.nanoTime();
        for (int i = 0; i < count; i++) {
            Command command = CommandCodec.takeCommand(entry);
            try {
                Result result = execute(index, command, shares.get());
                long endNanos = observer.nanoTime();
                observer.applied(command.type(), command.body(), result, endNanos - beginNanos);
                beginNanos = endNanos;
                results.accept(result);
            } catch (IOException e) {
                throw new IllegalStateException(
                        "the log holds a " + command.type() + " command that cannot be read", e);
            }
        }
    }

    /** Ends the batch: everything applied so far becomes readable, and watchable with the next {@link #wakeWatches}. */
    public void commit(long appliedIndex, long appliedTerm) {
        watches.append(store.commit(appliedIndex, appliedTerm));
        if (compactingRevision >= 0) {
            watches.compacting(compactingRevision);
            compactingRevision = -1;
        }
        store.publish();
    }

    /**
     * Replaces everything by a snapshot of a later state, as a batch would that brings it all at once. Watchers get
     * what they lack from its history, as they do of a batch that is too large to be listed; those who need what it has
     * compacted are told so.
     *
     * @throws IOException if it is damaged or of no later state; nothing has changed then
     */
    public void install(Path snapshot) throws IOException {
        LeaseTable leases = new LeaseTable();
        store.install(snapshot, leases);
        registries.reload(leases);
        watches.append(List.of(Change.omission(store.currentRevision())));
        if (store.currentCompactedRevision() > store.compactedRevision()) {
            watches.compacting(store.currentCompactedRevision());
        }
        store.publish();
    }

    /**
     * Has the loops look at what was committed. After the results are on their way, as whoever wrote waits for one
     * answer while its watchers may be many.
     */
    public void wakeWatches() {
        watches.wake();
    }

    /** What the results hold. */
    public ResponseBudget answers() {
        return answers;
    }

    /** What was done so far. */
    public OperationCounts counts() {
        return counts;
    }

    private Result execute(long index, Command command, AnswerShare share) throws IOException {
        if (alarms.isRaised(AlarmType.CORRUPT) && changesKeys(command.type())) {
            return new Result.Failed(ApiError.CORRUPT);
        }
        byte[] body = command.body();
        RequestPermissions may = registries.permissions(command.caller());
        return switch (command.type()) {
            case PUT -> put(PutCommand.parse(body), may, share);
            case DELETE_RANGE -> delete(ProtoParser.parse(DeleteRangeRequest.parser(), body), may, share);
            case TXN -> txn(ProtoParser.parse(TxnRequest.parser(), body), may, share);
            case COMPACTION -> compact(ProtoParser.parse(CompactionRequest.parser(), body));
            case MEMBER_SET -> setMember(body);
            case MEMBER_CHANGE -> changeMembers(MemberChange.decode(body));
            case ALARM ->
                new Result.Alarms(
                        store.currentRevision(), alarms.apply(ProtoParser.parse(AlarmRequest.parser(), body)));
            case LEASE_GRANT ->
                alarms.isRaised(AlarmType.NOSPACE)
                        ? new Result.Failed(ApiError.NO_SPACE)
                        : leases.grant(LeaseCommand.decode(body));
            case LEASE_REVOKE ->
                leases.revoke(
                        ProtoParser.parse(LeaseRevokeRequest.parser(), body).getID(), may);
            case LEASE_EXPIRE -> leases.expire(LeaseCommand.decode(body));
            case LEASE_RENEW -> leases.renew(LeaseRenewals.decode(body));
            case LEASE_CLOCK -> leases.clock(LeaseCommand.decode(body));
            case AUTH -> auth.execute(command.caller(), body, index);
            case DOWNGRADE -> downgrade(ProtoParser.parse(DowngradeRequest.parser(), body));
            case CLUSTER_VERSION -> {
                registries.version().decide(new String(body, StandardCharsets.US_ASCII));
                yield new Result.VersionSet(store.currentRevision());
            }
        };
    }

    /** What must not happen while members may differ; members and alarms can still be put right, and leases go on. */
    private static boolean changesKeys(CommandType type) {
        return switch (type) {
            case PUT, DELETE_RANGE, TXN, COMPACTION, LEASE_GRANT, LEASE_REVOKE, LEASE_EXPIRE -> true;
            case MEMBER_SET, MEMBER_CHANGE, ALARM, LEASE_RENEW, LEASE_CLOCK, AUTH, DOWNGRADE, CLUSTER_VERSION -> false;
        };
    }

    private Result put(PutCommand put, RequestPermissions may, AnswerShare share) {
        if (alarms.isRaised(AlarmType.NOSPACE)) {
            return new Result.Failed(ApiError.NO_SPACE);
        }
        ApiError denied = may.checkPut(put.key(), put.lease(), put.previous());
        if (denied != null) {
            return new Result.Failed(denied);
        }
        if (!keys.hasLease(put.lease())) {
            return new Result.Failed(ApiError.LEASE_NOT_FOUND);
        }
        WriteTxn txn = store.begin();
        try {
            ByteBuffer value = put.value();
            long lease = put.lease();
            if (put.ignoreValue() || put.ignoreLease()) {
                KvView current = txn.get(put.key());
                if (current == null) {
                    return new Result.Failed(ApiError.KEY_NOT_FOUND);
                }
                if (put.ignoreValue() && !growth.take(current.valueLength())) {
                    return new Result.Failed(ApiError.REQUEST_TOO_LARGE);
                }
                value = put.ignoreValue() ? current.value() : value;
                lease = put.ignoreLease() ? current.lease() : lease;
            }
            keys.put(txn, put.key(), value, lease);
            return put.previous() ? putResult(txn, put.key(), share) : new Result.Put(txn.revision(), null);
        } finally {
            txn.end();
        }
    }

    private Result putResult(WriteTxn txn, byte[] key, AnswerShare share) {
        KvView previous = txn.previous();
        if (previous == null) {
            return new Result.Put(txn.revision(), null);
        }
        return share.take(previous)
                ? new Result.Put(txn.revision(), previous.toByteArray(false), share.bytes())
                : deferred(
                        txn,
                        PutResponse.getDefaultInstance(),
                        DeferredRead.only(
                                RangeQuery.of(key).atRevision(txn.baseRevision()), DeferredRead.TAG_PUT_PREVIOUS),
                        share);
    }

    private Result deferred(WriteTxn txn, MessageLite skeleton, DeferredRead read, AnswerShare share) {
        return share.isWanted()
                ? new Result.Deferred(
                        txn.revision(), new LongAnswer(store.view(txn.baseRevision()), skeleton, List.of(read)), 0)
                : new Result.Unanswered(txn.revision());
    }

    private Result delete(DeleteRangeRequest request, RequestPermissions may, AnswerShare share) {
        ApiError denied = may.check(request);
        if (denied != null) {
            return new Result.Failed(denied);
        }
        WriteTxn txn = store.begin();
        try {
            byte[] key = request.getKey().toByteArray();
            byte[] end = request.getRangeEnd().toByteArray();
            if (!growth.take(txn.deleteBytes(key, end, growth.left()))) {
                return new Result.Failed(ApiError.REQUEST_TOO_LARGE);
            }
            DeleteResult deleted = keys.delete(txn, key, end);
            List<byte[]> previous = new ArrayList<>();
            if (request.getPrevKv()) {
                if (!share.take(deleted)) {
                    return deferred(
                            txn,
                            DeleteRangeResponse.newBuilder()
                                    .setDeleted(deleted.count())
                                    .build(),
                            DeferredRead.only(
                                    RangeQuery.range(key, end).atRevision(txn.baseRevision()),
                                    DeferredRead.TAG_DELETE_PREVIOUS),
                            share);
                }
                deleted.forEach(gone -> previous.add(gone.previous().toByteArray(false)));
            }
            return new Result.Deleted(txn.revision(), deleted.count(), previous, share.bytes());
        } finally {
            txn.end();
        }
    }

    private Result txn(TxnRequest request, RequestPermissions may, AnswerShare share) {
        if (alarms.isRaised(AlarmType.NOSPACE) && RequestChecks.cost(request) > 0) {
            return new Result.Failed(ApiError.NO_SPACE);
        }
        ApiError denied = may.check(request);
        return denied == null ? TxnExecutor.execute(keys, request, share) : new Result.Failed(denied);
    }

    private Result compact(CompactionRequest request) {
        try {
            store.compact(request.getRevision());
            compactingRevision = request.getRevision();
            return new Result.Compacted(store.currentRevision());
        } catch (RevisionCompactedException e) {
            return new Result.Failed(ApiError.COMPACTED);
        } catch (FutureRevisionException e) {
            return new Result.Failed(ApiError.FUTURE_REVISION);
        }
    }

    private Result setMember(byte[] body) throws InvalidProtocolBufferException {
        members.set(ProtoParser.parse(Member.parser(), body));
        return new Result.MemberStored(store.currentRevision());
    }

    private Result changeMembers(MemberChange change) {
        ApiError error = change.applyTo(members);
        return error == null ? new Result.MembersChanged(members.all()) : new Result.Failed(error);
    }

    private Result downgrade(DowngradeRequest request) {
        ClusterVersion version = registries.version();
        boolean begins = request.getAction() == DowngradeRequest.DowngradeAction.ENABLE;
        ApiError error = begins ? version.lower(request.getVersion()) : version.restore();
        return error == null ? new Result.VersionSet(store.currentRevision()) : new Result.Failed(error);
    }

    /** Is told how long each command took to carry out. Called on the apply thread, which it must not hold up. */
    public interface ApplyObserver {
        /** Nobody. */
        ApplyObserver NONE = new ApplyObserver() {
            @Override
            public long nanoTime() {
                return 0;
            }

            @Override
            public void applied(CommandType type, byte[] body, Result result, long nanos) {}
        };

        /** Now, on the clock by which commands are measured. */
        long nanoTime();

        /** A command was carried out or refused; with what the log says of it, and what its sender will be answered. */
        void applied(CommandType type, byte[] body, Result result, long nanos);
    }
}
