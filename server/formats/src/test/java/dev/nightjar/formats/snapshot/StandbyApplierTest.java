/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import static dev.nightjar.state.apply.Requests.b;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.internal.Chunk;
import dev.nightjar.proto.internal.LeaseUpdate;
import dev.nightjar.proto.internal.StagedSnapshot;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.internal.Users;
import dev.nightjar.proto.v1.Changes;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.apply.Requests;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.apply.TestStateMachine;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Applies a standby's commands, with a second state machine as the source of snapshots. */
final class StandbyApplierTest {

    private static final long NOW = 1_800_000_000_000L;

    private final Path directory;
    private final TestStateMachine source;
    private TestStateMachine standby;

    StandbyApplierTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        source = open("source");
        standby = open("standby");
    }

    @BeforeEach
    void begin() {
        assertThat(apply(StandbyCommand.newBuilder().setBegin("http://etcd:2379")))
                .isNull();
    }

    @AfterEach
    void close() throws IOException {
        source.close();
        standby.close();
    }

    private void restart() throws IOException {
        standby.close();
        standby = open("standby");
    }

    private @Nullable ApiError apply(StandbyCommand.Builder command) {
        ByteBuffer entry =
                TestStateMachine.entry(CommandType.STANDBY, command.build().toByteArray());
        Result result = standby.applyWithoutCommit(CommandCodec.withTime(entry, NOW));
        standby.commit();
        return result.errorOrNull();
    }

    private static StandbyState.Builder state(State state) {
        return StandbyState.newBuilder().setStatus(StandbyStatus.newBuilder().setState(state));
    }

    private @Nullable ApiError setState(StandbyState.Builder state) {
        return apply(StandbyCommand.newBuilder().setState(state));
    }

    private @Nullable ApiError stage(byte[] file, int from, int to) {
        return apply(StandbyCommand.newBuilder()
                .setStage(Chunk.newBuilder().setOffset(from).setData(ByteString.copyFrom(file, from, to - from))));
    }

    private @Nullable ApiError install(byte[] file) {
        var staged = StagedSnapshot.newBuilder()
                .setState(state(State.FOLLOWING))
                .setTimeMs(NOW)
                .setBytes(file.length);
        return apply(StandbyCommand.newBuilder().setStagedSnapshot(staged));
    }

    private void follow() {
        byte[] file = snapshot(source);
        assertThat(stage(file, 0, file.length)).isNull();
        assertThat(install(file)).isNull();
    }

    private TestStateMachine open(String name) throws IOException {
        var staging = new StagingDirectory(
                FileSystem.real(), directory.resolve(name + "-standby"), SegmentLog.SEGMENT_BYTES, () -> 2);
        return new TestStateMachine(directory.resolve(name), staging);
    }

    private static byte[] snapshot(TestStateMachine machine) {
        try (StoreBackup backup = StoreBackup.take(machine.store, machine.registries)) {
            boolean measuring = true;
            while (measuring) {
                measuring = backup.encoder().measure();
            }
            byte[] database = new byte[(int) backup.encoder().sizeBytes()];
            backup.encoder().read(ByteBuffer.wrap(database));
            return ByteString.copyFrom(database)
                    .concat(ByteString.copyFrom(SnapshotFile.digest().digest(database)))
                    .toByteArray();
        }
    }

    private static Event put(String key, long create, long revision, long version, long lease) {
        var kv = KeyValue.newBuilder()
                .setKey(b(key))
                .setValue(b("v"))
                .setCreateRevision(create)
                .setModRevision(revision)
                .setVersion(version);
        return Event.newBuilder().setKv(kv.setLease(lease)).build();
    }

    private static Event delete(String key, long revision) {
        return Event.newBuilder()
                .setType(Event.Type.DELETE)
                .setKv(KeyValue.newBuilder().setKey(b(key)).setModRevision(revision))
                .build();
    }

    private @Nullable ApiError copy(Event... events) {
        return apply(StandbyCommand.newBuilder().setChanges(Changes.newBuilder().addAllEvents(List.of(events))));
    }

    /** Runs puts of {@code key=value}, deletes of {@code -key}, and {@code compact}. */
    private static void write(TestStateMachine machine, String script) {
        for (String step : script.split(" +", -1)) {
            Result result;
            if (step.equals("compact")) {
                result = machine.apply(
                        CommandType.COMPACTION,
                        CompactionRequest.newBuilder()
                                .setRevision(machine.store.publishedRevision())
                                .build());
            } else if (step.startsWith("-")) {
                result = machine.apply(
                        CommandType.DELETE_RANGE,
                        DeleteRangeRequest.newBuilder()
                                .setKey(b(step.substring(1)))
                                .build());
            } else {
                result = machine.apply(
                        CommandType.PUT,
                        Requests.put(step.substring(0, 1), step.substring(2)).build());
            }
            assertThat(result.errorOrNull()).isNull();
        }
    }

    private void assertEqualHashes() {
        assertThat(standby.store.computeHash(0, () -> false)).isEqualTo(source.store.computeHash(0, () -> false));
    }

    private Lease lease(long id) {
        return Objects.requireNonNull(standby.lessor.find(id));
    }

    @Test
    void cluster_with_data_does_not_become_a_standby() {
        write(source, "a=v");
        Result result = source.apply(
                CommandType.STANDBY, StandbyCommand.newBuilder().setBegin("x").build());
        assertThat(result.errorOrNull()).isNotNull();
        assertThat(source.registries.standby().exists()).isFalse();
    }

    @Test
    void staged_snapshot_survives_a_restart_and_takes_effect_as_a_whole() throws IOException {
        write(source, "a=1 b=1");
        follow();
        var _ = standby.apply(
                CommandType.MEMBER_SET, Member.newBuilder().setID(7).build());
        write(source, "-a b=2 c=1 compact c=2");
        byte[] file = snapshot(source);

        assertThat(stage(file, 0, 1000)).isNull();
        restart();
        assertThat(stage(file, 2000, file.length))
                .as("a chunk after a lost one")
                .isNotNull();
        assertThat(install(file)).as("an incomplete file").isNotNull();
        assertThat(stage(file, 1000, file.length)).isNull();
        assertThat(standby.store.publishedRevision()).isEqualTo(3);
        assertThat(install(file)).isNull();

        assertEqualHashes();
        assertThat(directory.resolve("standby-standby")).isEmptyDirectory();
        restart();
        assertEqualHashes();
        assertThat(standby.members.find(7)).isNotNull();
        assertThat(standby.registries.standby().staged()).isNull();
    }

    @Test
    void revisions_must_be_consecutive_and_continue_their_keys() {
        write(source, "a=v");
        follow();

        assertThat(copy(put("a", 2, 4, 2, 0))).isEqualTo(ApiError.FUTURE_REVISION);
        assertThat(copy(put("a", 2, 2, 1, 0))).isEqualTo(ApiError.FUTURE_REVISION);
        assertThat(copy(put("b", 3, 3, 1, 0), put("a", 2, 3, 3, 0))).isEqualTo(ApiError.KEY_NOT_FOUND);
        assertThat(copy(put("a", 3, 3, 1, 0))).isEqualTo(ApiError.KEY_NOT_FOUND);
        assertThat(copy(delete("b", 3))).isEqualTo(ApiError.KEY_NOT_FOUND);
        assertEqualHashes();

        assertThat(copy(put("a", 2, 3, 2, 0), put("b", 4, 4, 1, 0), delete("a", 5)))
                .isNull();
        write(source, "a=v b=v -a");
        assertEqualHashes();
    }

    @Test
    void staged_revision_is_one_revision() {
        follow();
        ByteBuffer events = ByteBuffer.allocate(100);
        Stream.of(put("a", 2, 2, 1, 0), put("b", 2, 2, 1, 0))
                .forEach(event -> events.putInt(event.getSerializedSize()).put(event.toByteArray()));

        assertThat(stage(events.array(), 0, events.position())).isNull();
        assertThat(standby.store.keyCount()).isZero();
        assertThat(apply(StandbyCommand.newBuilder().setStagedRevision(events.position())))
                .isNull();

        assertThat(standby.store.keyCount()).isEqualTo(2);
        assertThat(standby.store.publishedRevision()).isEqualTo(2);
    }

    @Test
    void copied_lease_keeps_its_keys_and_expires_only_after_its_release() throws IOException {
        follow();
        assertThat(copy(put("a", 2, 2, 1, 9))).isNull();
        assertThat(standby.lessor.unknownTtlCount()).isOne();
        assertThat(apply(StandbyCommand.newBuilder()
                        .setLeases(
                                LeaseUpdate.newBuilder().addIds(9).addTtls(10).addRemoved(9))))
                .isNull();
        assertThat(lease(9).keys()).hasSize(1);
        restart();
        assertThat(standby.lessor.unknownTtlCount()).isZero();

        AtomicLong clock = new AtomicLong();
        standby.lessor.promote(1, clock::get, 0);
        clock.set(1_000_000);
        assertThat(standby.lessor.renew(new Lessor.Barrier(1, true), 9)).isEqualTo(10);
        clock.set(2_000_000);
        assertThat(standby.lessor.takeExpired(new Lessor.Time(1, clock.get()), 10))
                .isEmpty();

        var _ = standby.apply(new LeaseRenewals(new long[] {9}, clock.get()));
        assertThat(standby.lessor.heldCount()).isZero();
        assertThat(standby.lessor.takeExpired(new Lessor.Time(1, clock.addAndGet(10_000)), 10))
                .isEmpty();
        assertThat(standby.lessor.takeExpired(new Lessor.Time(1, clock.addAndGet(1000)), 10))
                .hasSize(1);
    }

    @Test
    void only_the_fenced_attempt_promotes_and_nothing_undoes_that() {
        follow();
        PutRequest put = Requests.put("a", "v").build();
        StandbyState.Builder promoted = state(State.PROMOTED).setLastFence(2);
        promoted.getStatusBuilder().setPromotedRevision(1);

        assertThat(setState(promoted)).as("without a fence").isNotNull();
        assertThat(setState(state(State.PROMOTING).setLastFence(3))).isNull();
        assertThat(setState(promoted)).as("with an earlier fence").isNotNull();
        assertThat(copy(put("b", 2, 2, 1, 0))).isNull();
        assertThat(setState(promoted.setLastFence(3)))
                .as("at an earlier revision")
                .isNotNull();
        assertThat(standby.apply(CommandType.PUT, put).errorOrNull()).isEqualTo(ApiError.STANDBY);

        promoted.getStatusBuilder().setPromotedRevision(2);
        assertThat(setState(promoted)).isNull();
        assertThat(setState(state(State.FOLLOWING))).isNotNull();
        assertThat(copy(put("c", 3, 3, 1, 0))).isNotNull();
        assertThat(standby.apply(CommandType.PUT, put).errorOrNull()).isNull();
    }

    @Test
    void copied_users_revoke_only_the_tokens_that_the_change_would() {
        follow();
        User ann = User.newBuilder()
                .setName(b("ann"))
                .setPassword(b("1"))
                .addRoles("r")
                .build();
        User bob = ann.toBuilder().setName(b("bob")).build();
        User eve = ann.toBuilder().setName(b("eve")).build();
        Users.Builder users =
                Users.newBuilder().setEnabled(true).addRoles(Role.newBuilder().setName(b("r")));
        assertThat(apply(StandbyCommand.newBuilder()
                        .setUsers(users.clone()
                                .setRevision(7)
                                .addUsers(ann)
                                .addUsers(bob)
                                .addUsers(eve))))
                .isNull();

        users.setRevision(8)
                .addUsers(ann)
                .addUsers(bob.toBuilder().clearRoles())
                .addUsers(eve.toBuilder().setPassword(b("2")));
        assertThat(apply(StandbyCommand.newBuilder().setUsers(users))).isNull();

        AuthView view = standby.registries.auth().view();
        assertThat(view.revision()).isEqualTo(8);
        assertThat(Stream.of("ann", "bob", "eve").filter(name -> view.checkNotRevoked(new Caller(name, 7)) == null))
                .containsExactly("ann");
    }

    /** The standby has {@code a=1 b=1 a=2}. */
    @ParameterizedTest
    @CsvSource({
        "a=1 b=1 a=2 a=3 -b c=1 compact, true",
        "a=1 b=1 a=2 -a -b a=1 compact, true",
        "a=1 b=1 a=2 compact c=1, true",
        "a=1 b=1 a=2 a=3 -b, true",
        "a=9 b=1 a=2 a=3, false",
        "a=1 b=1 compact, false",
        "a=1 b=1 c=1 c=2 c=3 compact, false",
        "a=1 b=2 a=2 c=1 compact, false",
        "b=1 a=1 b=2 a=2 b=3 a=3 compact, false",
        "x=1 x=2 x=3 x=4 compact, false"
    })
    void snapshot_must_continue_the_data(String history, boolean continues) throws IOException {
        write(source, "a=1 b=1 a=2");
        follow();
        try (TestStateMachine other = open("other")) {
            write(other, history);
            var snapshot = new SourceSnapshot(MemorySegment.ofArray(snapshot(other)), "3.7");
            assertThat(snapshot.examine(standby.store).conflict() == null).isEqualTo(continues);
        }
    }

    @Test
    void uncompacted_history_of_many_keys_continues_the_data() throws IOException {
        for (int batch = 0; batch < 2 * 110; batch++) {
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            for (int i = 0; i < 1000; i++) {
                txn.addSuccessBuilder().setRequestPut(Requests.put(batch % 110 + "/" + i, "v"));
            }
            assertThat(source.apply(CommandType.TXN, txn.build()).errorOrNull()).isNull();
        }
        follow();
        write(source, "a=1");

        var snapshot = new SourceSnapshot(MemorySegment.ofArray(snapshot(source)), "3.7");

        assertThat(snapshot.examine(standby.store).conflict()).isNull();
    }
}
