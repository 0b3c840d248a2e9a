/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.faults.TestedCluster;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.v1.Author;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Changes keys, leases, users and roles one call at a time, and records that in a {@link BackupModel}. A call that fails
 * is repeated. Not thread-safe.
 */
final class BackupWorkload implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The password of a new user, and the one that replaces it. */
    static final List<String> PASSWORDS = List.of("first", "second");

    private static final int KEYS = 40;
    private static final int MAX_VALUE_BYTES = 2000;
    private static final int MAX_LEASES = 4;
    private static final long SHORT_TTL_SECONDS = 2;

    private final BackupModel model;
    private final RandomGenerator random;
    private final List<ApiClient> clients;
    private final Set<Integer> avoided = new HashSet<>();
    private final List<Long> leases = new ArrayList<>();
    private final Set<Long> expiringLeases = new HashSet<>();
    private final Queue<Runnable> authChanges = new ArrayDeque<>();
    private long lastId;
    private long revision = 1;

    BackupWorkload(TestedCluster cluster, BackupModel model, RandomGenerator random) {
        this.model = model;
        this.random = random;
        clients = cluster.members().stream()
                .map(member -> new ApiClient(cluster.endpoint(member)))
                .toList();
    }

    /** Sends no more calls to a member, until {@link #useAllMembers}. */
    void avoid(int member) {
        avoided.add(member);
    }

    void useAllMembers() {
        avoided.clear();
        clients.forEach(ApiClient::resetBackoff);
    }

    ApiClient client(int member) {
        return clients.get(member);
    }

    /** Returns the revision in the last response. */
    long revision() {
        return revision;
    }

    /** Repeats a call on random members until it succeeds. */
    <T> T call(Function<ApiClient, T> call) {
        List<ApiClient> usable = IntStream.range(0, clients.size())
                .filter(member -> !avoided.contains(member))
                .mapToObj(clients::get)
                .toList();
        List<T> result = new ArrayList<>();
        Await.untilSuccess(
                "a call of the workload",
                TIMEOUT,
                () -> result.add(call.apply(usable.get(random.nextInt(usable.size())))));
        return result.getFirst();
    }

    void run(int changes) {
        for (int i = 0; i < changes; i++) {
            switch (random.nextInt(20)) {
                case 0 -> grant();
                case 1 -> revoke();
                case 2 -> grantExpiring();
                case 3, 4, 5 -> changeAuth();
                case 6, 7 -> deleteRange();
                case 8, 9, 10, 11 -> transact();
                default -> put(randomPut(key(random.nextInt(KEYS))));
            }
        }
    }

    /** Brings the model up to date, and returns its revision. */
    long catchUp() {
        revision = call(api -> {
            model.catchUp(api);
            return model.head();
        });
        return revision;
    }

    /** Compacts at the current revision. */
    void compact() {
        long head = catchUp();
        var _ = attempt(Status.Code.OUT_OF_RANGE, api -> api.compact(head));
    }

    /** Waits until the state no longer changes by itself. */
    void awaitExpiries() {
        Await.until("the short leases have expired", TIMEOUT, () -> {
            expiringLeases.removeIf(id -> call(api -> api.timeToLive(id)) < 0);
            return expiringLeases.isEmpty();
        });
        var _ = catchUp();
    }

    /** Returns false if the call was refused with the given code, as when an earlier attempt has been applied. */
    private boolean attempt(Status.Code refusal, Consumer<ApiClient> call) {
        return call(api -> {
            try {
                call.accept(api);
                return true;
            } catch (StatusRuntimeException e) {
                if (e.getStatus().getCode() != refusal) {
                    throw e;
                }
                return false;
            }
        });
    }

    // ---- Keys

    private static ByteString key(int number) {
        return ByteString.copyFromUtf8("k%02d".formatted(number));
    }

    private ByteString randomBytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return ByteString.copyFrom(bytes);
    }

    private PutRequest randomPut(ByteString key) {
        return PutRequest.newBuilder()
                .setKey(key)
                .setValue(randomBytes(random.nextInt(10) == 0 ? 0 : random.nextInt(MAX_VALUE_BYTES)))
                .setLease(leases.isEmpty() || random.nextBoolean() ? 0 : leases.get(random.nextInt(leases.size())))
                .build();
    }

    /** Puts a key that the random changes do not touch. */
    void put(String key, int valueBytes) {
        put(ApiClient.putRequest(key, randomBytes(valueBytes)));
    }

    private void put(PutRequest put) {
        revision = call(api -> api.kv().put(put)).getHeader().getRevision();
    }

    private void deleteRange() {
        int first = random.nextInt(KEYS);
        DeleteRangeRequest request = DeleteRangeRequest.newBuilder()
                .setKey(key(first))
                .setRangeEnd(key(first + 1 + random.nextInt(8)))
                .build();
        revision = call(api -> api.kv().deleteRange(request)).getHeader().getRevision();
    }

    private void transact() {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int number : random.ints(0, KEYS).distinct().limit(5).toArray()) {
            if (random.nextInt(4) == 0) {
                txn.addSuccessBuilder().getRequestDeleteRangeBuilder().setKey(key(number));
            } else {
                txn.addSuccessBuilder().setRequestPut(randomPut(key(number)));
            }
        }
        revision = call(api -> api.kv().txn(txn.build())).getHeader().getRevision();
    }

    // ---- Leases

    /** Makes a call that fails if it is repeated, and returns when it was applied. */
    private BackupModel.Period change(Status.Code refusal, Consumer<ApiClient> call) {
        long minRevision = revision;
        long minMillis = System.currentTimeMillis();
        var _ = attempt(refusal, call);
        long maxMillis = System.currentTimeMillis();
        revision = call(ApiClient::revision);
        return new BackupModel.Period(minRevision, revision, minMillis, maxMillis);
    }

    private BackupModel.Period grant(long id, long ttlSeconds) {
        var request = LeaseGrantRequest.newBuilder().setID(id).setTTL(ttlSeconds);
        BackupModel.Period period =
                change(Status.Code.FAILED_PRECONDITION, api -> api.lease().leaseGrant(request.build()));
        model.setRow(BackupModel.leaseName(id), "TTL " + ttlSeconds, period);
        return period;
    }

    private void grant() {
        if (leases.size() < MAX_LEASES) {
            leases.add(++lastId);
            var _ = grant(lastId, 3600 + random.nextInt(1000));
        }
    }

    private void revoke() {
        if (leases.isEmpty()) {
            return;
        }
        long id = leases.remove(random.nextInt(leases.size()));
        var request = LeaseRevokeRequest.newBuilder().setID(id);
        BackupModel.Period period =
                change(Status.Code.NOT_FOUND, api -> api.lease().leaseRevoke(request.build()));
        var _ = catchUp();
        // If the lease had keys, the revision that deletes them tells the exact moment.
        BackupModel.Period exact = LongStream.rangeClosed(period.minRevision() + 1, period.maxRevision())
                .filter(candidate -> model.revision(candidate).author().getKind() != Author.Kind.LEASE)
                .mapToObj(model::periodOf)
                .findFirst()
                .orElse(period);
        model.setRow(BackupModel.leaseName(id), null, exact);
    }

    /** The lease gets keys of its own, so that the model sees it expire. */
    private void grantExpiring() {
        long id = ++lastId;
        BackupModel.Period granted = grant(id, SHORT_TTL_SECONDS);
        expiringLeases.add(id);
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (String key : List.of("expiring/a" + id, "expiring/b" + id)) {
            txn.addSuccessBuilder()
                    .getRequestPutBuilder()
                    .setKey(ByteString.copyFromUtf8(key))
                    .setLease(id);
        }
        boolean attached = attempt(Status.Code.NOT_FOUND, api -> api.kv().txn(txn.build()));
        revision = attached ? call(ApiClient::revision) : catchUp();
        if (!attached && model.hasRow(BackupModel.leaseName(id))) {
            var period = new BackupModel.Period(
                    granted.minRevision(), revision, granted.minMillis(), System.currentTimeMillis());
            model.setRow(BackupModel.leaseName(id), null, period);
        }
    }

    // ---- Users and roles

    private void changeAuth() {
        if (authChanges.isEmpty()) {
            planAccount("account" + ++lastId);
        }
        authChanges.remove().run();
    }

    /** Plans the life of a user and a role that have the same name. */
    private void planAccount(String name) {
        String user = "user " + name;
        String role = "role " + name;
        var addRole = AuthRoleAddRequest.newBuilder().setName(name);
        plan(api -> api.auth().roleAdd(addRole.build()), Map.of(role, "[]"));
        var permit = AuthRoleGrantPermissionRequest.newBuilder().setName(name);
        permit.getPermBuilder().setPermType(Permission.Type.WRITE).setKey(ByteString.copyFromUtf8(name));
        plan(api -> api.auth().roleGrantPermission(permit.build()), Map.of(role, "[WRITE " + name + "]"));
        var addUser = AuthUserAddRequest.newBuilder().setName(name).setPassword(PASSWORDS.getFirst());
        plan(api -> api.auth().userAdd(addUser.build()), Map.of(user, "[first] []"));
        var grant = AuthUserGrantRoleRequest.newBuilder().setUser(name).setRole(name);
        plan(api -> api.auth().userGrantRole(grant.build()), Map.of(user, "[first] [" + name + "]"));
        var password = AuthUserChangePasswordRequest.newBuilder().setName(name).setPassword(PASSWORDS.getLast());
        plan(api -> api.auth().userChangePassword(password.build()), Map.of(user, "[second] [" + name + "]"));
        if (random.nextInt(4) > 0) {
            var deleteRole = AuthRoleDeleteRequest.newBuilder().setRole(name);
            plan(api -> api.auth().roleDelete(deleteRole.build()), Map.of(role, "", user, "[second] []"));
            var deleteUser = AuthUserDeleteRequest.newBuilder().setName(name);
            plan(api -> api.auth().userDelete(deleteUser.build()), Map.of(user, ""));
        }
    }

    /** @param rows the result of the call; an empty value means a deletion */
    private void plan(Consumer<ApiClient> call, Map<String, String> rows) {
        authChanges.add(() -> {
            BackupModel.Period period = change(Status.Code.FAILED_PRECONDITION, call);
            rows.forEach((name, value) -> model.setRow(name, value.isEmpty() ? null : value, period));
            var status = call(api -> api.auth().authStatus(AuthStatusRequest.getDefaultInstance()));
            model.setRow("auth", "revision " + status.getAuthRevision(), period);
        });
    }

    @Override
    public void close() {
        clients.forEach(ApiClient::close);
    }
}
