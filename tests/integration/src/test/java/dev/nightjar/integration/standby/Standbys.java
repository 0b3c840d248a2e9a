/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeStandbyRequest;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.proto.v1.VerifyStandbyRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Calls and assertions for a standby and its source. Thread-safe. */
final class Standbys {
    /** Detects hangs only. Longer than the minimum interval between two snapshots for passwords. */
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    private Standbys() {}

    private static AdminGrpc.AdminBlockingStub admin(ApiClient api) {
        return AdminGrpc.newBlockingStub(api.channel()).withDeadlineAfter(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    static StandbyStatus status(ApiClient standby) {
        return admin(standby)
                .describeStandby(DescribeStandbyRequest.getDefaultInstance())
                .getStandby();
    }

    static StandbyStatus promote(ApiClient standby) {
        return admin(standby)
                .promoteStandby(PromoteStandbyRequest.getDefaultInstance())
                .getStandby();
    }

    static StandbyStatus verify(ApiClient standby) {
        return admin(standby)
                .verifyStandby(VerifyStandbyRequest.getDefaultInstance())
                .getStandby();
    }

    static StandbyStatus forcePromotion(ApiClient standby) {
        return admin(standby)
                .promoteStandby(
                        PromoteStandbyRequest.newBuilder().setForce(true).build())
                .getStandby();
    }

    /** Repeats assertions until they hold, also after a failed call. A timeout reports the last failure. */
    static void eventually(Runnable assertions) {
        AtomicReference<@Nullable Throwable> last = new AtomicReference<>();
        try {
            Await.until("an assertion", TIMEOUT, () -> {
                try {
                    assertions.run();
                    return true;
                } catch (AssertionError | StatusRuntimeException e) {
                    last.set(e);
                    return false;
                }
            });
        } catch (AssertionError e) {
            throw new AssertionError("after " + TIMEOUT + ": " + last.get(), last.get());
        }
    }

    static StandbyStatus awaitStatus(ApiClient standby, Predicate<StandbyStatus> condition) {
        List<StandbyStatus> matching = new ArrayList<>();
        eventually(() -> {
            StandbyStatus status = status(standby);
            assertThat(status).matches(condition);
            matching.add(status);
        });
        return matching.getFirst();
    }

    static void awaitState(ApiClient standby, State state) {
        awaitStatus(standby, status -> status.getState() == state);
    }

    /** Waits until a standby follows without an error. Fails at once if it has halted. */
    static void awaitFollowing(ApiClient standby) {
        StandbyStatus reached = awaitStatus(
                standby,
                status -> status.getState() == State.HALTED
                        || (status.getState() == State.FOLLOWING
                                && status.getError().isEmpty()));
        assertThat(reached.getState()).as("%s", reached).isEqualTo(State.FOLLOWING);
    }

    /** Returns a member's hash with its revision and compacted revision. */
    static String hash(ApiClient api) {
        HashKVResponse hash = api.maintenance().hashKV(HashKVRequest.getDefaultInstance());
        return "%d at %d, compacted at %d"
                .formatted(hash.getHash(), hash.getHeader().getRevision(), hash.getCompactRevision());
    }

    static void awaitEqualHashes(ApiClient source, ApiClient standby) {
        eventually(() ->
                assertThat(hash(standby)).as(() -> status(standby).toString()).isEqualTo(hash(source)));
    }

    static RangeRequest.Builder range(String key) {
        return RangeRequest.newBuilder().setKey(copyFromUtf8(key));
    }

    /** Returns the result of a linearizable read, or null if the key does not exist. */
    static @Nullable String get(ApiClient api, String key) {
        return value(api.kv().range(range(key).build()));
    }

    static @Nullable String getSerializable(ApiClient api, String key) {
        return value(api.kv().range(range(key).setSerializable(true).build()));
    }

    static @Nullable String value(RangeResponse response) {
        return response.getKvsCount() == 0
                ? null
                : response.getKvs(0).getValue().toStringUtf8();
    }

    static PutRequest leasedPut(String key, long lease) {
        return PutRequest.newBuilder()
                .setKey(copyFromUtf8(key))
                .setValue(copyFromUtf8("leased"))
                .setLease(lease)
                .build();
    }

    static DeleteRangeRequest prefixDeletion(String prefix) {
        ByteString key = copyFromUtf8(prefix);
        return DeleteRangeRequest.newBuilder()
                .setKey(key)
                .setRangeEnd(ApiClient.prefixEnd(key))
                .build();
    }

    static void revoke(ApiClient api, long lease) {
        api.lease().leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
    }

    static List<AlarmMember> alarms(ApiClient api) {
        return api.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList();
    }

    static void alarm(ApiClient api, AlarmRequest.AlarmAction action, AlarmType type, long member) {
        api.maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(action)
                        .setAlarm(type)
                        .setMemberID(member)
                        .build());
    }

    static void assertFails(Status.Code code, String message, Runnable call) {
        assertThatThrownBy(call::run)
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).as("%s", e).isEqualTo(code))
                .hasMessageContaining(message);
    }

    static void assertReadOnly(Runnable write) {
        assertFails(Status.Code.FAILED_PRECONDITION, "nightjar: this cluster is a read-only standby of http", write);
    }

    /** Makes no revision if the source is not fenced. */
    static void assertFenced(ApiClient source) {
        assertFails(Status.Code.DATA_LOSS, "corrupt cluster", () -> source.delete("absent"));
    }
}
