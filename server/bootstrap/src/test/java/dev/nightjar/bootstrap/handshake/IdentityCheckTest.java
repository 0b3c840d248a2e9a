/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.handshake;

import static dev.nightjar.peer.PeerChannel.CONTROL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.StateMachine.Applied;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
final class IdentityCheckTest {
    private static final MemberId A = new MemberId(1);
    private static final MemberId B = new MemberId(2);
    private static final MemberId C = new MemberId(3);
    private static final MemberId D = new MemberId(4);

    @TempDir
    Path directory;

    private final List<PeerIdentities> opened = new ArrayList<>();
    private final Map<MemberId, MemberId> leaders = new HashMap<>();
    private final Map<MemberId, Integer> initialDigests = new HashMap<>();
    private final Map<MemberId, Long> takeovers = new HashMap<>();
    private volatile CompletableFuture<Boolean> thawed = CompletableFuture.completedFuture(true);
    private final FileSystem files = new ForwardingFileSystem(FileSystem.real()) {
        @Override
        protected void beforeChange(Path path) {
            thawed.join();
        }
    };
    private MvccStore store;
    private MemberRegistry registry;

    private record Peer(
            MemberId id, PeerIdentities identities, IdentityCheck check, CompletableFuture<Throwable> stopped) {
        Peer joined() {
            check.markJoined().join();
            return this;
        }

        Peer applied(long term, int checksum) {
            identities.onTermStarted(new PeerIdentities.TermStart(term, 10 * term, checksum));
            return joined();
        }
    }

    @BeforeEach
    void open() throws IOException {
        store = MvccStore.open(
                SegmentLog.open(new SegmentLog.Options(
                        FileSystem.real(), directory, SegmentLog.SEGMENT_BYTES, 1, Runnable::run)),
                new LeaseTable());
        registry = new MemberRegistry(store);
        List.of(A, B, C)
                .forEach(
                        id -> registry.set(Member.newBuilder().setID(id.value()).build()));
    }

    @AfterEach
    void close() throws IOException {
        thawed.complete(true);
        opened.forEach(PeerIdentities::close);
        store.close();
    }

    /** Starts a member on the data directory with the given name. */
    private Peer start(MemberId id, String name, boolean upgraded) throws IOException {
        PeerIdentities identities =
                PeerIdentities.open(files, Files.createDirectories(directory.resolve(name)), name.hashCode(), upgraded);
        opened.add(identities);
        CompletableFuture<Throwable> stopped = new CompletableFuture<>();
        return new Peer(
                id,
                identities,
                new IdentityCheck(
                        id,
                        identities,
                        registry,
                        () -> leaders.get(id),
                        _ -> false,
                        new IdentityCheck.State(
                                () -> initialDigests.getOrDefault(id, 0),
                                () -> takeovers.getOrDefault(id, 0L),
                                () -> new Applied(0, 0),
                                () -> false),
                        stopped::complete),
                stopped);
    }

    private Peer start(MemberId id, String name) throws IOException {
        return start(id, name, false);
    }

    private Peer restore(MemberId id, String name) throws IOException {
        PeerIdentities.createRestored(FileSystem.real(), Files.createDirectories(directory.resolve(name)));
        return start(id, name);
    }

    private static void dial(Peer from, Peer to) throws PeerException {
        to.check.verify(from.id, CONTROL, from.check.hello(), false).join();
        from.check.verify(to.id, CONTROL, to.check.hello(), true).join();
    }

    private static void assertBothReject(Peer one, Peer other) {
        assertThatThrownBy(() -> one.check
                        .verify(other.id, CONTROL, other.check.hello(), false)
                        .join())
                .isInstanceOf(PeerException.class);
        assertThatThrownBy(() -> other.check
                        .verify(one.id, CONTROL, one.check.hello(), true)
                        .join())
                .isInstanceOf(PeerException.class);
    }

    private static void assertStops(Peer member, String reason) {
        assertThat(member.stopped.orTimeout(30, TimeUnit.SECONDS).join())
                .hasMessageContainingAll(reason, "member remove", "member add");
    }

    @Test
    void wipe_is_detected_by_a_restarted_peer_that_recorded_the_member_indirectly() throws Exception {
        Peer a = start(A, "a").joined();
        dial(start(B, "b"), a);
        dial(start(C, "c"), a);
        Peer wiped = start(B, "wiped");

        assertBothReject(start(C, "c"), wiped);

        assertStops(wiped, "has already been bootstrapped");
        dial(start(B, "b"), start(C, "c"));
    }

    @Test
    void frozen_disk_delays_every_connection_of_a_new_peer_except_for_queries() throws Exception {
        Peer frozen = start(A, "a");
        Peer added = start(B, "b");
        thawed = new CompletableFuture<>();

        assertThat(frozen.check.verify(B, PeerChannel.QUERIES, added.check.hello(), true))
                .isCompleted();
        List<CompletableFuture<Void>> others = new ArrayList<>();
        for (PeerChannel channel : EnumSet.complementOf(EnumSet.of(PeerChannel.QUERIES))) {
            others.add(frozen.check.verify(B, channel, added.check.hello(), true));
        }

        assertThat(others).noneMatch(CompletableFuture::isDone);
        thawed.complete(true);
        others.forEach(CompletableFuture::join);
    }

    @Test
    void frozen_disk_does_not_delay_a_recorded_peer_that_reports_a_new_member() throws Exception {
        Peer frozen = start(A, "a");
        Peer known = start(B, "b").joined();
        Peer added = start(C, "c");
        dial(known, frozen);
        dial(known, added);
        thawed = new CompletableFuture<>();

        assertThat(frozen.check.verify(B, CONTROL, known.check.hello(), true)).isCompleted();
        assertThat(frozen.check.verify(C, CONTROL, added.check.hello(), true)).isNotDone();
        assertThat(frozen.check.verify(B, CONTROL, known.check.hello(), false)).isCompleted();
    }

    @Test
    void upgraded_peer_detects_a_wipe_from_its_registry() throws Exception {
        registry.set(
                Member.newBuilder().setID(B.value()).addClientURLs("http://b:1").build());
        Peer upgraded = start(C, "c", true);
        Peer wiped = start(B, "wiped");

        assertBothReject(upgraded, wiped);

        assertStops(wiped, "has already been bootstrapped");
        dial(start(B, "b", true), upgraded);
    }

    @Test
    void new_peer_that_recorded_only_the_wiped_member_accepts_the_original() throws Exception {
        Peer real = start(B, "b").joined();
        Peer fresh = start(C, "c");
        dial(fresh, start(B, "wiped"));

        dial(fresh, real);

        dial(fresh.joined(), real);
    }

    @Test
    void outdated_copy_is_detected_however_often_it_restarts() throws Exception {
        Peer a = start(A, "a");
        dial(a, start(B, "b"));
        Path file = directory.resolve("b").resolve(PeerIdentities.NAME);
        byte[] backup = Files.readAllBytes(file);
        dial(a, start(B, "b"));
        Files.write(file, backup);
        var _ = start(B, "b");
        Peer outdated = start(B, "b");

        assertThatThrownBy(() -> dial(a, outdated)).isInstanceOf(PeerException.class);

        assertStops(outdated, "outdated copy");
    }

    @Test
    void copy_started_at_another_address_does_not_outdate_the_original() throws Exception {
        Peer a = start(A, "a");
        Peer original = start(B, "b");
        dial(a, original);

        dial(start(B, "b"), a);

        dial(a, original);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void forked_history_stops_the_member_without_a_leader_of_its_own(boolean followsOtherBranch) throws Exception {
        Peer a = start(A, "a");
        Peer c = start(C, "c");
        dial(a, c);
        assertBothReject(a.applied(2, 111), c.applied(2, 222));
        leaders.put(C, C);
        if (followsOtherBranch) {
            leaders.put(A, C);
        }

        assertBothReject(a, c);

        assertStops(a, "different histories");
        dial(start(B, "b"), c);
    }

    @Test
    void voter_that_has_forgotten_a_member_stops_it_only_after_it_was_forced() throws Exception {
        Peer a = start(A, "a").applied(2, 111);
        Peer c = start(C, "c").applied(2, 222);
        a.identities.put(C.value(), c.identities.currentRun());
        leaders.put(C, C);

        assertBothReject(a, c);
        assertThat(a.stopped).isNotDone();

        takeovers.put(C, 20L);
        assertBothReject(a, c);
        assertStops(a, "different histories");
    }

    /** The other members of a cluster that has restored itself have new IDs, so the old volume knows none of them. */
    @Test
    void old_volume_stops_when_a_later_restore_has_its_id_and_a_leader() throws Exception {
        Peer old = start(A, "old").joined();
        Peer successor = start(D, "d").joined();
        successor.identities.put(A.value(), start(A, "restored").identities.currentRun());
        leaders.put(D, D);
        takeovers.put(A, 20L);
        takeovers.put(D, 20L);
        assertBothReject(successor, old);

        takeovers.put(D, 21L);
        leaders.put(A, B);
        assertBothReject(successor, old);

        leaders.clear();
        assertBothReject(successor, old);
        assertThat(old.stopped).isNotDone();

        leaders.put(D, D);
        assertBothReject(successor, old);
        assertStops(old, "rebuilt or restored without member");
        assertThat(successor.stopped).isNotDone();
    }

    /** A power loss can roll back the store, so that only the recorded terms show the fork. */
    @ParameterizedTest
    @CsvSource({"4, 30", "4, 29", "2, 30", "2, 31"})
    void fork_is_detected_if_the_branches_have_no_term_in_common(long term, long index) throws Exception {
        Peer a = start(A, "a").applied(3, 111);
        Peer c = start(C, "c").applied(1, 222);
        dial(a, c);
        c.identities.onTermStarted(new PeerIdentities.TermStart(term, index, 333));
        leaders.put(C, C);

        assertBothReject(a, c);

        assertStops(a, "different histories");
    }

    @Test
    void restored_member_stops_only_if_the_old_cluster_still_has_a_majority() throws Exception {
        Peer a = start(A, "a").joined();
        Peer c = start(C, "c");
        dial(start(B, "b"), a);
        dial(c, a);
        Peer restored = restore(B, "restored");

        assertBothReject(a, restored);
        dial(restored, restore(C, "restored too"));
        assertBothReject(c, restored);

        assertStops(restored, "has already been bootstrapped");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stale_voter_stops_only_itself_even_while_it_still_reports_a_leader(boolean paused) throws Exception {
        Peer stale = start(C, "old c").applied(5, 1);
        dial(start(A, "old a"), stale);
        dial(start(B, "old b"), stale);
        Peer a = start(A, "a").applied(2, 2);
        Peer b = start(B, "b").applied(2, 2);
        if (paused) {
            leaders.put(C, C);
        }

        assertBothReject(a, stale);
        assertThat(a.check.onRejected(C, stale.check.hello(), true)).isFalse();
        leaders.clear();
        leaders.putAll(Map.of(A, A, B, A));
        assertBothReject(a, stale);
        assertBothReject(b, stale);

        assertStops(stale, "rebuilt or restored");
        dial(a, b);
    }

    @Test
    void stale_replica_does_not_stop_voters_that_have_yet_to_elect_a_leader() throws Exception {
        Peer stale = start(D, "d").joined();
        dial(start(A, "old a"), stale);
        leaders.put(D, A);
        Peer a = start(A, "a");

        assertBothReject(a, stale);

        dial(a, start(B, "b"));
    }

    @Test
    void stale_member_that_recorded_only_a_third_member_is_rejected() throws Exception {
        Peer stale = start(C, "old c").joined();
        dial(stale, start(B, "old b"));
        Peer a = start(A, "a").joined();
        dial(a, start(B, "b"));

        assertBothReject(a, stale);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void older_copy_with_a_leader_stops_only_for_a_witness_of_its_latest_term(boolean current) throws Exception {
        Peer witness = start(A, "a").applied(2, 1);
        start(B, "b").applied(2, 1).identities.close();
        Path file = directory.resolve("b").resolve(PeerIdentities.NAME);
        byte[] backup = Files.readAllBytes(file);
        Peer later = start(B, "b");
        dial(witness, later);
        later.identities.close();
        Files.write(file, backup);
        Peer copy = start(B, "b").applied(3, 1);
        leaders.put(B, C);

        assertBothReject(copy, current ? witness.applied(3, 1) : witness);

        if (current) {
            assertStops(copy, "outdated copy");
        } else {
            dial(copy, start(C, "c"));
        }
    }

    @Test
    void unknown_peer_of_this_history_may_send_only_raft_messages_and_only_without_a_leader() throws Exception {
        Peer a = start(A, "a").joined();
        Peer b = start(B, "b").joined();
        Peer added = start(D, "d").joined();
        dial(a, b);
        assertThatThrownBy(() -> dial(added, a)).hasMessageContaining("does not know");
        added.check.verify(B, CONTROL, b.check.hello(), false).join();
        leaders.put(A, B);
        assertThatThrownBy(() -> dial(added, a)).hasMessageContaining("does not know");
        assertThat(PeerChannel.values()).noneMatch(channel -> a.check.admits(D, channel));

        leaders.clear();
        dial(added, a);

        assertThat(PeerChannel.values())
                .filteredOn(channel -> a.check.admits(D, channel))
                .containsExactly(PeerChannel.LOG, CONTROL, PeerChannel.FILES);
    }

    @Test
    void removal_is_believed_only_from_a_live_cluster_and_not_against_another_leader() throws Exception {
        Peer a = start(A, "a").joined();
        Peer b = start(B, "b").joined();
        dial(a, b);
        assertThat(a.check.onRejected(B, b.check.hello(), true)).isFalse();
        leaders.put(B, B);
        assertThat(a.check.onRejected(B, b.check.hello(), true)).isTrue();
        assertThat(a.check.onRejected(B, b.check.hello(), false)).isFalse();
        leaders.put(A, C);
        assertThat(a.check.onRejected(B, b.check.hello(), true)).isFalse();
        assertThat(a.check.onRejected(B, ByteBuffer.allocate(0), true)).isFalse();
    }

    @Test
    void malformed_hello_is_rejected() throws Exception {
        IdentityCheck check = start(A, "a").check;
        for (int bytes : List.of(0, 3, 20)) {
            assertThatThrownBy(() -> check.verify(B, CONTROL, ByteBuffer.allocate(bytes), false)
                            .join())
                    .isInstanceOf(PeerException.class);
        }
    }

    @Test
    void member_that_began_with_other_data_is_refused_and_stops_once_the_others_have_a_leader() throws Exception {
        initialDigests.putAll(Map.of(A, 7, B, 7, C, 8));
        Peer a = restore(A, "a");
        Peer b = restore(B, "b");
        Peer odd = restore(C, "c");

        assertBothReject(a, odd);
        dial(a, b);
        leaders.putAll(Map.of(A, A, B, A));
        assertBothReject(a, odd);
        assertBothReject(b, odd);

        assertStops(odd, "began with different data");
        initialDigests.put(C, 7);
        dial(restore(C, "again"), a);
    }
}
