/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.state.ApiError;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the source's writes with a {@code CORRUPT} alarm. Stateless.
 *
 * <p>The alarm's member ID identifies one attempt to promote, and is logged before the alarm is raised. It is lifted only
 * when the log shows that this attempt has failed. A deposed leader therefore cannot lift the fence of its successor, and
 * the successor lifts one that arrives late.
 */
final class Fence {

    private static final Logger LOG = LoggerFactory.getLogger(Fence.class);

    private static final Pattern ALARM = Pattern.compile("memberID:\\s*(\\d{1,19})\\s+alarm:\\s*CORRUPT");

    private Fence() {}

    /** Adds the ID of the next fence to a state. */
    static void allocate(StandbyState.Builder state) {
        if (state.getLastFence() == 0) {
            state.setFirstFence(ThreadLocalRandom.current().nextLong(1L << 61, 1L << 62));
        }
        state.setLastFence(Math.max(state.getFirstFence(), state.getLastFence() + 1));
    }

    private static boolean isOwn(StandbyState state, long id) {
        return id != 0 && id >= state.getFirstFence() && id <= state.getLastFence();
    }

    /** Throws if the source has a {@code CORRUPT} alarm that is not from this standby. */
    static void requireNoOther(SourceMember member, StandbyState state) {
        if (!alarms(member).stream().allMatch(id -> isOwn(state, id))) {
            throw StandbyException.refused(
                    "the source has a CORRUPT alarm: it is corrupt, or has been fenced by another standby");
        }
    }

    /** Returns whether the source rejects writes. etcd 3.5 may accept them although it lists the alarm. */
    static boolean holds(SourceMember member, StandbyState state) {
        try {
            // No lease has this ID.
            var _ = member.call(
                    LeaseGrpc.getLeaseRevokeMethod(),
                    LeaseRevokeRequest.newBuilder().setID(state.getLastFence()).build());
            return false;
        } catch (RpcException e) {
            String text = Errors.text(e.status());
            if (!text.equals(ApiError.CORRUPT.text()) && !text.equals(Errors.LEASE_NOT_FOUND)) {
                throw e;
            }
            return text.equals(ApiError.CORRUPT.text());
        }
    }

    /** Raises the newest fence, and checks that it works. */
    static void raise(SourceMember member, StandbyState state) {
        change(member, AlarmRequest.AlarmAction.ACTIVATE, state.getLastFence());
        if (!holds(member, state)) {
            // etcd 3.5 blocks writes only when the first alarm is raised, and forgets that after a NOSPACE alarm.
            List<Long> ineffective = alarms(member);
            ineffective.forEach(id -> change(member, AlarmRequest.AlarmAction.DEACTIVATE, id));
            ineffective.forEach(id -> change(member, AlarmRequest.AlarmAction.ACTIVATE, id));
            if (!holds(member, state)) {
                throw StandbyException.refused("the source accepts writes despite a CORRUPT alarm");
            }
        }
    }

    /** Lifts the fences of attempts that have failed. Only reads the member's status if there are none. */
    static void liftFailed(SourceMember member, StandbyState state) {
        State stage = state.getStatus().getState();
        if (state.getLastFence() == 0 || (stage != State.FOLLOWING && stage != State.HALTED)) {
            return;
        }
        for (String error : member.status().getErrorsList()) {
            Matcher alarm = ALARM.matcher(error);
            if (alarm.find() && isOwn(state, Long.parseUnsignedLong(alarm.group(1)))) {
                change(member, AlarmRequest.AlarmAction.DEACTIVATE, Long.parseLong(alarm.group(1)));
                LOG.warn("lifted the fence of a promotion that was not completed");
            }
        }
    }

    private static List<Long> alarms(SourceMember member) {
        return member.call(MaintenanceGrpc.getAlarmMethod(), AlarmRequest.getDefaultInstance()).getAlarmsList().stream()
                .filter(alarm -> alarm.getAlarm() == AlarmType.CORRUPT)
                .map(AlarmMember::getMemberID)
                .toList();
    }

    private static void change(SourceMember member, AlarmRequest.AlarmAction action, long id) {
        var request = AlarmRequest.newBuilder()
                .setAction(action)
                .setAlarm(AlarmType.CORRUPT)
                .setMemberID(id);
        var _ = member.call(MaintenanceGrpc.getAlarmMethod(), request.build());
    }
}
