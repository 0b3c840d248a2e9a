/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.MessageLite;
import dev.nightjar.formats.snapshot.RestoreSource;
import dev.nightjar.formats.snapshot.StagingDirectory;
import dev.nightjar.formats.snapshot.StoreRestore;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.apply.Applier;
import dev.nightjar.state.apply.AuthChange;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.ForcedCluster;
import dev.nightjar.state.apply.InitialState;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.model.WatchLimits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** A state machine with small segments. It remembers its state after each command, which restores are compared with. */
final class TestMember implements AutoCloseable {
    private final FileSystem files;
    private final Path directory;
    private final AtomicLong clock;
    private final Map<Long, LogEntry> log = new HashMap<>();
    private final NavigableMap<Long, List<String>> changes = new TreeMap<>();
    private final List<Point> points = new ArrayList<>();
    private MvccStore store;
    private Registries registries;
    private Applier applier;
    private long term = 1;
    private long skippedIndexes;

    private record LogEntry(long term, ByteBuffer bytes) {}

    /** The state after a command. */
    record Point(long revision, long millis, List<String> state) {}

    /** Opens a new or an existing store, and starts a term. */
    TestMember(Path directory, AtomicLong clock) throws IOException {
        this(FileSystem.real(), directory, clock);
    }

    TestMember(FileSystem files, Path directory, AtomicLong clock) throws IOException {
        this.files = files;
        this.directory = directory;
        this.clock = clock;
        open();
        term = store.appliedTerm() + 1;
    }

    /** Returns a member whose store is restored at a Raft index. */
    static TestMember restore(Path directory, AtomicLong clock, RestoreSource source, long index) throws IOException {
        source.writeHistory(openLog(FileSystem.real(), directory), 0);
        LeaseTable leases = new LeaseTable();
        try (MvccStore store = MvccStore.open(openLog(FileSystem.real(), directory), leases)) {
            var state =
                    new StoreRestore.RestoredState(store, new Registries(store, leases, LoginListener.NONE), index, 1);
            source.writeMetadata(state);
            state.commit();
            store.rollSegment();
        }
        return new TestMember(directory, clock);
    }

    private static SegmentLog openLog(FileSystem files, Path directory) throws IOException {
        return SegmentLog.open(new SegmentLog.Options(files, directory, 4096, 1, Runnable::run));
    }

    private void open() throws IOException {
        LeaseTable leases = new LeaseTable();
        store = MvccStore.open(openLog(files, directory), leases);
        registries = new Registries(store, leases, LoginListener.NONE);
        WatchableStore watches = new WatchableStore(store.changes(), WatchLimits.DEFAULT, WatchObserver.NONE);
        applier = new Applier(
                store,
                watches,
                registries,
                ResponseBudget.UNLIMITED,
                Applier.ApplyObserver.NONE,
                new StagingDirectory(
                        FileSystem.real(), directory.resolve("standby"), SegmentLog.SEGMENT_BYTES, () -> 2));
    }

    MvccStore store() {
        return store;
    }

    Registries registries() {
        return registries;
    }

    List<Point> points() {
        return points;
    }

    long revision() {
        return store.publishedRevision();
    }

    /** Bumps the revision as {@code --force-new-cluster} does. */
    void forceAndBump(long revision) {
        var _ = propose(CommandType.FORCE_NEW_CLUSTER, new ForcedCluster(1, 0, true, clock.get()).encode());
        var _ = propose(CommandType.REVISION_BUMP, InitialState.encodeBump(revision));
    }

    void startTerm() {
        term++;
    }

    /** Leaves the next index to an entry of Raft's own, which the store does not see. */
    void skipIndex() {
        skippedIndexes++;
    }

    void restart() throws IOException {
        store.close();
        open();
        startTerm();
    }

    /** Restarts this member, and returns one that runs on a copy of its files. */
    TestMember copy(Path target) throws IOException {
        store.close();
        try (Stream<Path> paths = Files.walk(directory)) {
            for (Path file : paths.toList()) {
                Files.copy(file, target.resolve(directory.relativize(file)));
            }
        }
        open();
        TestMember copy = new TestMember(target, clock);
        copy.points.addAll(points);
        copy.inheritHistory(this, revision());
        return copy;
    }

    /** Like {@link #copy}, but the copy stays in this member's term, so that no epoch tells their histories apart. */
    TestMember copyWithinTerm(Path target) throws IOException {
        TestMember copy = copy(target);
        copy.term = term;
        return copy;
    }

    /** Expects the history of another member up to a revision. */
    void inheritHistory(TestMember origin, long revision) {
        changes.putAll(origin.changes.headMap(revision, true));
    }

    /** Applies the entries of another member up to an index, in frames of several. */
    void replicate(TestMember leader, long toIndex, int entriesPerFrame) {
        for (long index = store.appliedIndex() + 1; index <= toIndex; index++) {
            LogEntry entry = Objects.requireNonNull(leader.log.get(index));
            apply(index, entry);
            if (index == toIndex || index % entriesPerFrame == 0) {
                applier.commit(index, entry.term);
            }
        }
    }

    private void apply(long index, LogEntry entry) {
        applier.beginEntry(index, entry.term, entry.bytes);
        applier.apply(
                index, entry.bytes.duplicate(), result -> assertThat(result).isNotInstanceOf(Result.Failed.class));
    }

    /** Applies a command as an entry of its own, 10 ms after the previous one, and returns the revision. */
    private long propose(CommandType type, byte[] body) {
        long index = store.appliedIndex() + 1 + skippedIndexes;
        skippedIndexes = 0;
        AuthSnapshot auth = registries.auth().view().snapshot();
        Caller caller = auth.enabled()
                ? new Caller("root", auth.revision())
                : Caller.ANONYMOUS.withOrigin(Author.certificate("client" + index));
        ByteBuffer bytes =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.encodedSize(caller, body));
        long nonce = ThreadLocalRandom.current().nextLong() | 1;
        CommandCodec.writeEntryHeader(bytes, new CommandCodec.EntryOrigin(1, nonce), 1);
        CommandCodec.writeCommand(bytes, type, caller, body);
        long millis = clock.addAndGet(10);
        LogEntry entry = new LogEntry(term, CommandCodec.withTime(bytes.flip(), millis));
        log.put(index, entry);
        long before = revision();
        apply(index, entry);
        applier.commit(index, term);
        if (revision() > before) {
            changes.put(revision(), history(store, revision()));
        }
        points.add(new Point(revision(), millis, state(store, registries)));
        return revision();
    }

    long put(String key, String value) {
        return put(key, value, 0);
    }

    long put(String key, String value, long lease) {
        return propose(
                CommandType.PUT, putRequest(key, value).setLease(lease).build().toByteArray());
    }

    /** Puts a value of 100 bytes into each of several keys, in one transaction. */
    long putMany(int keys) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < keys; i++) {
            txn.addSuccessBuilder().setRequestPut(putRequest("many" + i, "%100d".formatted(revision())));
        }
        return propose(CommandType.TXN, txn.build().toByteArray());
    }

    private static PutRequest.Builder putRequest(String key, String value) {
        return PutRequest.newBuilder().setKey(copyFromUtf8(key)).setValue(copyFromUtf8(value));
    }

    void delete(String key) {
        var request = DeleteRangeRequest.newBuilder().setKey(copyFromUtf8(key));
        propose(CommandType.DELETE_RANGE, request.build().toByteArray());
    }

    void grant(long lease, long ttlSeconds) {
        propose(CommandType.LEASE_GRANT, new LeaseCommand(lease, ttlSeconds, store.appliedIndex()).encode());
    }

    void renew(long lease) {
        var renewal = new LeaseCommand.LeaseRenewals(new long[] {lease}, 1000 * store.appliedIndex());
        propose(CommandType.LEASE_RENEW, renewal.encode());
    }

    void revoke(long lease) {
        var request = LeaseRevokeRequest.newBuilder().setID(lease);
        propose(CommandType.LEASE_REVOKE, request.build().toByteArray());
    }

    void expire(long lease) {
        long millis = Objects.requireNonNull(registries.lessor().find(lease)).recordedMillis();
        propose(CommandType.LEASE_EXPIRE, new LeaseCommand(lease, 0, millis).encode());
    }

    /** Adds a user, and a role of the same name that it has. */
    void addUser(String name) {
        String hash = Base64.getEncoder().encodeToString(("hash-of-" + name).getBytes(UTF_8));
        auth(AuthChange.USER_ADD, AuthUserAddRequest.newBuilder().setName(name).setHashedPassword(hash));
        auth(AuthChange.ROLE_ADD, AuthRoleAddRequest.newBuilder().setName(name));
        auth(
                AuthChange.ROLE_GRANT_PERMISSION,
                AuthRoleGrantPermissionRequest.newBuilder()
                        .setName(name)
                        .setPerm(Permission.newBuilder().setKey(copyFromUtf8(name))));
        auth(
                AuthChange.USER_GRANT_ROLE,
                AuthUserGrantRoleRequest.newBuilder().setUser(name).setRole(name));
    }

    void auth(AuthChange change, MessageLite.Builder request) {
        propose(CommandType.AUTH, change.encode(request.build().toByteArray()));
    }

    void alarm(AlarmRequest.AlarmAction action, AlarmType type) {
        var request = AlarmRequest.newBuilder().setMemberID(1).setAction(action).setAlarm(type);
        propose(CommandType.ALARM, request.build().toByteArray());
    }

    /** Compacts all history, and reclaims its space. */
    void compactAndMerge() throws IOException {
        var request = CompactionRequest.newBuilder().setRevision(revision());
        propose(CommandType.COMPACTION, request.build().toByteArray());
        store.rollSegment();
        boolean more = true;
        while (more) {
            more = store.compaction().compactIndexStep(Long.MAX_VALUE)
                    || store.compaction().mergeStep(true);
        }
    }

    /** Returns the state that a restore to a target must have. */
    Point expected(RestoreTarget target) {
        return target.revision() == 0
                ? points.reversed().stream()
                        .filter(point -> point.millis < target.millis())
                        .findFirst()
                        .orElseThrow()
                : points.stream()
                        .filter(point -> point.revision == target.revision())
                        .findFirst()
                        .orElseThrow();
    }

    /** Returns the changes of a range of revisions, inclusive, even if they have been compacted. */
    List<String> expectedHistory(long from, long to) {
        return LongStream.rangeClosed(from, to)
                .boxed()
                .flatMap(revision -> changes.getOrDefault(revision, List.of()).stream())
                .toList();
    }

    /** Describes the revision, keys, leases, users and roles. */
    static List<String> state(StoreReader store, Registries registries) {
        List<String> lines = new ArrayList<>(List.of("revision " + store.publishedRevision()));
        for (KvView kv :
                store.range(RangeQuery.range(new byte[] {0}, new byte[] {0})).kvs()) {
            lines.add("key " + new String(kv.key(), UTF_8) + "=" + UTF_8.decode(kv.value()) + " create="
                    + kv.createRevision() + " mod=" + kv.modRevision() + " version=" + kv.version() + " lease="
                    + kv.lease());
        }
        registries.lessor().all().stream()
                .map(lease -> "lease " + lease.id() + " ttl=" + lease.ttlSeconds())
                .sorted()
                .forEach(lines::add);
        AuthSnapshot auth = registries.auth().view().snapshot();
        auth.users()
                .forEach(user -> lines.add("user " + user.getName().toStringUtf8() + " "
                        + user.getPassword().toStringUtf8() + " " + user.getRolesList()));
        auth.roles()
                .forEach(role -> lines.add("role " + role.getName().toStringUtf8() + " "
                        + role.getKeyPermissionList().stream()
                                .map(grant -> grant.getPermType() + " "
                                        + grant.getKey().toStringUtf8())
                                .toList()));
        lines.add("auth enabled=" + auth.enabled() + " revision=" + auth.revision());
        return lines;
    }

    /** Describes the changes from a revision on, with their times and authors. */
    static List<String> history(StoreReader store, long from) {
        List<String> lines = new ArrayList<>();
        var _ = store.changes().scan(from, store.publishedRevision(), change -> {
            Stamp stamp = change.stamp();
            return lines.add(change.revision() + "." + change.sub() + (change.isDelete() ? " delete " : " put ")
                    + new String(change.key(), UTF_8) + " at " + Instant.ofEpochMilli(stamp.millis()) + " by "
                    + stamp.author().toMessage().getName());
        });
        return lines;
    }

    @Override
    public void close() throws IOException {
        store.close();
    }
}
