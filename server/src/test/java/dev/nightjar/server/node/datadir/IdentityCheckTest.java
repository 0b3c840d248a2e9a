/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.TestStore;
import dev.nightjar.server.peer.PeerException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
final class IdentityCheckTest {
    private static final MemberId A = new MemberId(1);
    private static final MemberId B = new MemberId(2);
    private static final MemberId C = new MemberId(3);

    @TempDir
    Path directory;

    private final List<PeerIdentities> opened = new ArrayList<>();
    private final Map<MemberId, MemberId> leaders = new HashMap<>();
    private MvccStore store;
    private MemberRegistry registry;

    private record Peer(MemberId id, IdentityCheck check, CompletableFuture<Throwable> stopped) {
        Peer joined() {
            check.markJoined().join();
            return this;
        }
    }

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        registry = new MemberRegistry(store);
        List.of(A, B, C)
                .forEach(
                        id -> registry.set(Member.newBuilder().setID(id.value()).build()));
    }

    @AfterEach
    void close() throws IOException {
        opened.forEach(PeerIdentities::close);
        store.close();
    }

    /** Starts a member on the data directory with the given name. */
    private Peer start(MemberId id, String name, boolean upgraded) throws IOException {
        PeerIdentities identities = PeerIdentities.open(
                FileSystem.real(), Files.createDirectories(directory.resolve(name)), name.hashCode(), upgraded);
        opened.add(identities);
        CompletableFuture<Throwable> stopped = new CompletableFuture<>();
        return new Peer(
                id, new IdentityCheck(id, identities, registry, () -> leaders.get(id), stopped::complete), stopped);
    }

    private Peer start(MemberId id, String name) throws IOException {
        return start(id, name, false);
    }

    private Peer restore(MemberId id, String name) throws IOException {
        PeerIdentities.createRestored(FileSystem.real(), Files.createDirectories(directory.resolve(name)));
        return start(id, name);
    }

    private static void dial(Peer from, Peer to) throws PeerException {
        to.check.verify(from.id, from.check.hello(), false).join();
        from.check.verify(to.id, to.check.hello(), true).join();
    }

    private static void assertBothReject(Peer one, Peer other) {
        assertThatThrownBy(() ->
                        one.check.verify(other.id, other.check.hello(), false).join())
                .isInstanceOf(PeerException.class);
        assertThatThrownBy(() ->
                        other.check.verify(one.id, one.check.hello(), true).join())
                .isInstanceOf(PeerException.class);
    }

    private static void assertStops(Peer member, String reason) {
        assertThat(member.stopped.join()).hasMessageContainingAll(reason, "member remove", "member add");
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
    void upgraded_peer_detects_a_wipe_from_its_registry() throws Exception {
        registry.set(
                Member.newBuilder().setID(B.value()).addClientURLs("http://b:1").build());
        Peer upgraded = start(C, "c", true);
        Peer wiped = start(B, "wiped");

        assertBothReject(upgraded, wiped);

        assertStops(wiped, "has already been bootstrapped");
        dial(start(B, "b", true), upgraded);
        assertThat(upgraded.check.verify(A, ByteBuffer.allocate(0), true)).isCompleted();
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
        opened.getLast().onTermStarted(new PeerIdentities.TermStart(2, 3, 111));
        Peer c = start(C, "c");
        opened.getLast().onTermStarted(new PeerIdentities.TermStart(2, 3, 222));
        assertBothReject(a, c);
        leaders.put(C, C);
        if (followsOtherBranch) {
            leaders.put(A, C);
        }

        assertBothReject(a, c);

        assertStops(a, "different histories");
        dial(start(B, "b"), c);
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

    @Test
    void malformed_hello_is_rejected() throws Exception {
        IdentityCheck check = start(A, "a").check;
        for (int bytes : List.of(3, 20)) {
            assertThatThrownBy(() ->
                            check.verify(B, ByteBuffer.allocate(bytes), false).join())
                    .isInstanceOf(PeerException.class);
        }
    }
}
