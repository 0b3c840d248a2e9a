/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static dev.nightjar.state.apply.Requests.b;
import static dev.nightjar.state.apply.Requests.deleteOp;
import static dev.nightjar.state.apply.Requests.op;
import static dev.nightjar.state.apply.Requests.txn;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.lease.Lease;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaseTest {
    /** Enough leases that saving them takes several steps. */
    private static final int LEASE_COUNT = 100_000;

    @TempDir
    Path directory;

    private TestStateMachine state;

    @BeforeEach
    void open() throws IOException {
        state = new TestStateMachine(directory);
    }

    @AfterEach
    void close() throws IOException {
        state.close();
    }

    private Result grant(long id, long millis) {
        return state.apply(CommandType.LEASE_GRANT, new LeaseCommand(id, 10, millis));
    }

    private Result revoke(long id) {
        return state.apply(
                CommandType.LEASE_REVOKE,
                LeaseRevokeRequest.newBuilder().setID(id).build());
    }

    private Result put(String key, long lease) {
        return state.apply(
                CommandType.PUT, Requests.put(key, "v").setLease(lease).build());
    }

    private List<String> keys(long lease) {
        return Objects.requireNonNull(state.lessor.find(lease)).keys().stream()
                .map(key -> new String(key, StandardCharsets.UTF_8))
                .toList();
    }

    @Test
    void put_moves_its_key_to_the_new_lease() {
        var _ = grant(1, 0);
        var _ = grant(2, 0);
        var _ = put("b", 1);
        var _ = put("a", 1);
        assertThat(keys(1)).containsExactly("a", "b");
        var _ = put("a", 2);
        var _ = put("b", 0);
        assertThat(keys(1)).isEmpty();
        assertThat(keys(2)).containsExactly("a");
        var _ = state.apply(
                CommandType.PUT, Requests.put("a", "w").setIgnoreLease(true).build());
        assertThat(keys(2)).containsExactly("a");
    }

    @Test
    void deletes_and_transactions_update_attachments() {
        var _ = grant(1, 0);
        var _ = put("a", 1);
        var _ = put("b", 1);
        var _ = put("c", 1);
        var _ = state.apply(
                CommandType.DELETE_RANGE,
                DeleteRangeRequest.newBuilder()
                        .setKey(b("a"))
                        .setRangeEnd(b("c"))
                        .build());
        assertThat(keys(1)).containsExactly("c");
        var _ = state.apply(
                CommandType.TXN,
                txn(deleteOp("c", ""), op(Requests.put("d", "v").setLease(1))));
        assertThat(keys(1)).containsExactly("d");
    }

    @Test
    void revoke_deletes_attached_keys_in_one_revision() {
        var _ = grant(1, 0);
        var _ = put("b", 1);
        var _ = put("a", 1);
        var _ = put("kept", 0);
        assertThat(revoke(1)).isEqualTo(new Result.Leased(5, 0));
        assertThat(state.store.keyCount()).isEqualTo(1);
        assertThat(revoke(1)).isEqualTo(new Result.Failed(ApiError.LEASE_NOT_FOUND));
        assertThat(put("a", 1)).isEqualTo(new Result.Failed(ApiError.LEASE_NOT_FOUND));
    }

    @Test
    void revoking_a_lease_without_keys_creates_no_revision() {
        var _ = grant(1, 0);
        assertThat(revoke(1)).isEqualTo(new Result.Leased(1, 0));
    }

    @Test
    void id_can_be_reused_only_after_revocation() {
        assertThat(grant(7, 0)).isEqualTo(new Result.Leased(1, 10));
        assertThat(grant(7, 0)).isEqualTo(new Result.Failed(ApiError.LEASE_EXISTS));
        var _ = revoke(7);
        assertThat(grant(7, 0)).isEqualTo(new Result.Leased(1, 10));
    }

    @Test
    void stale_expiry_does_not_revoke_a_regranted_lease() {
        var _ = grant(7, 100);
        var _ = revoke(7);
        var _ = grant(7, 200);
        assertThat(state.apply(CommandType.LEASE_EXPIRE, new LeaseCommand(7, 0, 100)))
                .isEqualTo(new Result.Failed(ApiError.LEASE_NOT_FOUND));
        assertThat(state.apply(CommandType.LEASE_EXPIRE, new LeaseCommand(7, 0, 200)))
                .isEqualTo(new Result.Leased(1, 0));
    }

    @Test
    void lease_with_too_many_keys_is_revoked_over_several_entries() throws IOException {
        state.close();
        state = new TestStateMachine(directory, 200);
        var _ = grant(1, 0);
        for (int i = 0; i < 6; i++) {
            var _ = put("key" + i, 1);
        }
        int attempts = 1;
        while (revoke(1) instanceof Result.Failed(ApiError error)) {
            assertThat(error).isEqualTo(ApiError.TOO_MANY_REQUESTS);
            attempts++;
        }
        assertThat(attempts).isGreaterThan(1);
        assertThat(state.store.keyCount()).isZero();
        assertThat(state.lessor.find(1)).isNull();
    }

    @Test
    void leases_keys_and_clock_survive_a_restart() throws IOException {
        var _ = grant(1, 1000);
        var _ = put("a", 1);
        var _ = put("b", 1);
        var _ = put("free", 0);
        var _ = state.apply(CommandType.LEASE_CLOCK, new LeaseCommand(0, 0, 6000));
        state.close();
        state = new TestStateMachine(directory);
        assertThat(keys(1)).containsExactly("a", "b");
        assertThat(recorded()).isEqualTo(Map.of(1L, 1000L));
        assertThat(state.lessor.millis()).isEqualTo(6000);
    }

    @Test
    void lease_clock_survives_revocation_of_the_last_renewed_lease() throws IOException {
        var _ = grant(1, 1000);
        var _ = grant(2, 1000);
        var _ = state.apply(CommandType.LEASE_RENEW, new LeaseCommand(2, 0, 8000));
        var _ = revoke(2);
        state.close();
        state = new TestStateMachine(directory);
        assertThat(state.lessor.millis()).isEqualTo(8000);
    }

    @Test
    void batched_renewal_skips_missing_leases() {
        for (int id = 1; id <= 4; id++) {
            var _ = grant(id, 0);
        }
        var _ = revoke(2);
        var _ = state.apply(new LeaseRenewals(new long[] {3, 2, 1}, 700));
        assertThat(recorded()).isEqualTo(Map.of(1L, 700L, 3L, 700L, 4L, 0L));
    }

    @Test
    void single_renewal_is_encoded_like_a_lease_command() {
        assertThat(new LeaseRenewals(new long[] {-5}, 700).encode()).isEqualTo(new LeaseCommand(-5, 0, 700).encode());
    }

    @Test
    void leases_changed_during_an_index_snapshot_survive_a_restart() throws IOException {
        for (int id = 1; id <= LEASE_COUNT; id++) {
            var _ = state.applyWithoutCommit(CommandType.LEASE_GRANT, new LeaseCommand(id, 10, id));
        }
        state.commit();
        for (int id = 1; state.store.compaction().indexSnapshotStep(); id += 1000) {
            var _ = revoke(id);
            var _ = revoke(LEASE_COUNT - id);
            var _ = grant(LEASE_COUNT + id, 5);
            var _ = state.apply(CommandType.LEASE_RENEW, new LeaseCommand(id + 1, 0, LEASE_COUNT + id));
            var _ = state.apply(CommandType.LEASE_RENEW, new LeaseCommand(LEASE_COUNT - id - 1, 0, LEASE_COUNT + id));
        }
        Map<Long, Long> before = recorded();
        assertThat(before).doesNotContainKey(1L);
        state.close();
        state = new TestStateMachine(directory);
        assertThat(recorded()).isEqualTo(before);
    }

    private Map<Long, Long> recorded() {
        return state.lessor.all().stream().collect(Collectors.toMap(Lease::id, Lease::recordedMillis));
    }
}
