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
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.standby.policy.LoggedFences;
import dev.nightjar.state.ApiError;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Stops the source's writes with a {@code CORRUPT} alarm, whose member ID is one of the {@link LoggedFences}. Stateless. */
final class Fence {

    private static final Pattern ALARM = Pattern.compile("(?:memberID:\\s*(\\d{1,20})\\s+)?alarm:\\s*CORRUPT");

    private Fence() {}

    /** Returns the member IDs of the {@code CORRUPT} alarms in a status. Listing the alarms would add a Raft entry. */
    static List<Long> in(StatusResponse status) {
        return status.getErrorsList().stream()
                .map(ALARM::matcher)
                .filter(Matcher::find)
                .map(alarm -> alarm.group(1) == null ? 0 : Long.parseUnsignedLong(alarm.group(1)))
                .toList();
    }

    /** Returns whether the source rejects writes. etcd 3.5 may accept them although it lists the alarm. */
    static boolean holds(SourceMember member, long id) {
        try {
            // No lease has this ID.
            var _ = member.call(
                    LeaseGrpc.getLeaseRevokeMethod(),
                    LeaseRevokeRequest.newBuilder().setID(id).build());
            return false;
        } catch (RpcException e) {
            String text = Errors.text(e.status());
            if (!text.equals(ApiError.CORRUPT.text()) && !text.equals(Errors.LEASE_NOT_FOUND)) {
                throw e;
            }
            return text.equals(ApiError.CORRUPT.text());
        }
    }

    /** Raises a fence, and checks that it works. */
    static void raise(SourceMember member, long id) {
        change(member, AlarmRequest.AlarmAction.ACTIVATE, id);
        if (!holds(member, id)) {
            // etcd 3.5 blocks writes only when the first alarm is raised, and stops blocking them after a NOSPACE
            // alarm.
            List<Long> ineffective = alarms(member);
            ineffective.forEach(each -> change(member, AlarmRequest.AlarmAction.DEACTIVATE, each));
            ineffective.forEach(each -> change(member, AlarmRequest.AlarmAction.ACTIVATE, each));
            if (!holds(member, id)) {
                throw StandbyException.refused("the source accepts writes despite a CORRUPT alarm");
            }
        }
    }

    static void lift(SourceMember member, long id) {
        change(member, AlarmRequest.AlarmAction.DEACTIVATE, id);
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
