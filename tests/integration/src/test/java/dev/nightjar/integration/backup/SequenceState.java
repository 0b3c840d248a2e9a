/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.authpb.UserAddOptions;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.testkit.LocalMember;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One state in the model of a {@link RecoverySequence}. It is computed from the requests, not read from a server. Its
 * methods that write may repeat a request, which then has no effect. Immutable.
 */
final class SequenceState {
    static final SequenceState EMPTY = new SequenceState(null, 1, new Content(Map.of(), Set.of(), Set.of()));

    private static final int KEYS = 12;
    private static final long TTL_SECONDS = 3600;

    private final @Nullable SequenceState parent;
    final long revision;
    final Content content;

    /** A time after this state has been reached, and not after the next change. */
    final long millis = nextMillis();

    record Content(Map<ByteString, KeyValue> keys, Set<Long> leases, Set<String> users) {
        static Content read(ApiClient api) {
            return new Content(
                    byKey(readKeys(api)),
                    api.lease().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList().stream()
                            .map(LeaseStatus::getID)
                            .collect(Collectors.toSet()),
                    Set.copyOf(api.auth()
                            .userList(AuthUserListRequest.getDefaultInstance())
                            .getUsersList()));
        }
    }

    private SequenceState(@Nullable SequenceState parent, long revision, Content content) {
        this.parent = parent;
        this.revision = revision;
        this.content = content;
    }

    private static long nextMillis() {
        long next = System.currentTimeMillis() + 1;
        while (System.currentTimeMillis() < next) {
            Thread.onSpinWait();
        }
        return next;
    }

    static RangeResponse readKeys(ApiClient api) {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ApiClient.ZERO)
                        .setRangeEnd(ApiClient.ZERO)
                        .build());
    }

    static Map<ByteString, KeyValue> byKey(RangeResponse response) {
        return response.getKvsList().stream().collect(Collectors.toMap(KeyValue::getKey, kv -> kv));
    }

    /** Repeats a call that fails, as it may during an election. */
    static <T> T call(Supplier<T> call) {
        List<T> result = new ArrayList<>();
        Await.untilSuccess("a response", Restores.TIMEOUT, () -> result.add(call.get()));
        return result.getFirst();
    }

    /** @param repeated the error if an earlier attempt has taken effect */
    private static void change(Status.Code repeated, Supplier<?> request) {
        Await.untilSuccess("a change", Restores.TIMEOUT, () -> {
            try {
                var _ = request.get();
            } catch (StatusRuntimeException e) {
                if (e.getStatus().getCode() != repeated) {
                    throw e;
                }
            }
        });
    }

    /** Returns the keys at a revision of the history that has led to this state. */
    Map<ByteString, KeyValue> keysAt(long earlier) {
        if (earlier == revision) {
            return content.keys;
        }
        return requireNonNull(parent, () -> "this history has no revision " + earlier)
                .keysAt(earlier);
    }

    SequenceState restoredAt(long newRevision) {
        return new SequenceState(this, newRevision, content);
    }

    /** Makes a random change on the server, and returns the state after it. */
    SequenceState write(ApiClient api, RandomGenerator random) {
        return switch (random.nextInt(6)) {
            case 0 -> delete(api, key(random));
            case 1, 2 -> toggleLease(api, lease(random));
            case 3 -> toggleUser(api, "user" + random.nextInt(3));
            default -> put(api, random);
        };
    }

    /** Compacts the history before this state. A defragmentation also removes it from the files. */
    void compact(ApiClient api, boolean defragment) {
        var request = CompactionRequest.newBuilder().setRevision(revision).setPhysical(defragment);
        change(Status.Code.OUT_OF_RANGE, () -> api.kv().compact(request.build()));
        if (defragment) {
            var _ = call(() -> api.maintenance().defragment(DefragmentRequest.getDefaultInstance()));
        }
    }

    private static ByteString key(RandomGenerator random) {
        return copyFromUtf8("key" + random.nextInt(KEYS));
    }

    private static long lease(RandomGenerator random) {
        return random.nextInt(1, 4);
    }

    /** Puts a value that no other state has. */
    SequenceState put(ApiClient api, RandomGenerator random) {
        ByteString key = key(random);
        long lease = lease(random);
        KeyValue old = content.keys.getOrDefault(
                key,
                KeyValue.newBuilder()
                        .setKey(key)
                        .setCreateRevision(revision + 1)
                        .build());
        KeyValue kv = old.toBuilder()
                .setValue(copyFromUtf8(Long.toHexString(random.nextLong())))
                .setLease(content.leases.contains(lease) ? lease : 0)
                .setModRevision(revision + 1)
                .setVersion(old.getVersion() + 1)
                .build();
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        txn.addCompareBuilder().setKey(key).setTarget(Compare.CompareTarget.MOD).setModRevision(old.getModRevision());
        txn.addSuccessBuilder()
                .getRequestPutBuilder()
                .setKey(key)
                .setValue(kv.getValue())
                .setLease(kv.getLease());
        assertThat(call(() -> api.kv().txn(txn.build())).getHeader().getRevision())
                .as("revision of a put")
                .isEqualTo(revision + 1);
        Map<ByteString, KeyValue> keys = new HashMap<>(content.keys);
        keys.put(key, kv);
        return next(keys, content.leases, content.users);
    }

    private SequenceState delete(ApiClient api, ByteString key) {
        var _ = call(() -> api.delete(key.toStringUtf8()));
        Map<ByteString, KeyValue> keys = new HashMap<>(content.keys);
        keys.remove(key);
        return next(keys, content.leases, content.users);
    }

    SequenceState toggleLease(ApiClient api, long id) {
        Map<ByteString, KeyValue> keys = new HashMap<>(content.keys);
        Set<Long> leases = new HashSet<>(content.leases);
        if (leases.remove(id)) {
            var request = LeaseRevokeRequest.newBuilder().setID(id);
            change(Status.Code.NOT_FOUND, () -> api.lease().leaseRevoke(request.build()));
            keys.values().removeIf(kv -> kv.getLease() == id);
        } else {
            var request = LeaseGrantRequest.newBuilder().setID(id).setTTL(TTL_SECONDS);
            change(Status.Code.FAILED_PRECONDITION, () -> api.lease().leaseGrant(request.build()));
            leases.add(id);
        }
        return next(keys, leases, content.users);
    }

    SequenceState toggleUser(ApiClient api, String name) {
        Set<String> users = new HashSet<>(content.users);
        if (users.remove(name)) {
            var request = AuthUserDeleteRequest.newBuilder().setName(name);
            change(Status.Code.FAILED_PRECONDITION, () -> api.auth().userDelete(request.build()));
        } else {
            var request = AuthUserAddRequest.newBuilder()
                    .setName(name)
                    .setOptions(UserAddOptions.newBuilder().setNoPassword(true));
            change(Status.Code.FAILED_PRECONDITION, () -> api.auth().userAdd(request.build()));
            users.add(name);
        }
        return next(content.keys, content.leases, users);
    }

    private SequenceState next(Map<ByteString, KeyValue> keys, Set<Long> leases, Set<String> users) {
        return new SequenceState(
                this, keys.equals(content.keys) ? revision : revision + 1, new Content(keys, leases, users));
    }

    /** Asserts that a member serves this state. */
    void assertServedBy(LocalMember member) {
        try (ApiClient api = Restores.connect(member)) {
            assertThat(call(() -> Content.read(api)))
                    .as("content of %s", member)
                    .isEqualTo(content);
            assertThat(call(api::revision)).as("revision of %s", member).isEqualTo(revision);
        }
    }
}
