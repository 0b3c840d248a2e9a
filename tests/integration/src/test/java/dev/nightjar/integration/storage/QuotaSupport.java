/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmResponse;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import java.time.Duration;
import java.util.List;

/** Helpers for tests of the store size, the quota and the NOSPACE alarm. */
public final class QuotaSupport {
    static final String NO_SPACE = "RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded";
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private QuotaSupport() {}

    static long put(ApiClient api, String key, int valueSize) {
        return api.put(ByteString.copyFromUtf8(key), ByteString.copyFrom(new byte[valueSize]));
    }

    public static StatusResponse status(ApiClient api) {
        return api.maintenance().status(StatusRequest.getDefaultInstance());
    }

    static long size(ApiClient api) {
        return status(api).getDbSize();
    }

    static List<AlarmMember> alarms(ApiClient api) {
        return api.maintenance().alarm(AlarmRequest.getDefaultInstance()).getAlarmsList();
    }

    static void awaitAlarm(ApiClient api) {
        Await.until("the alarm is raised", TIMEOUT, () -> !alarms(api).isEmpty());
    }

    /** Asserts that this member's NOSPACE alarm is the only alarm, and disarms it. */
    static void disarm(ApiClient api) {
        AlarmResponse raised = api.maintenance().alarm(AlarmRequest.getDefaultInstance());
        assertThat(raised.getAlarmsList()).singleElement().satisfies(alarm -> {
            assertThat(alarm.getMemberID()).isEqualTo(raised.getHeader().getMemberId());
            assertThat(alarm.getAlarm()).isEqualTo(AlarmType.NOSPACE);
        });
        AlarmResponse disarmed = api.maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(raised.getHeader().getMemberId())
                        .setAlarm(AlarmType.NOSPACE)
                        .build());
        assertThat(disarmed.getAlarmsList()).isEqualTo(raised.getAlarmsList());
        assertThat(alarms(api)).isEmpty();
    }
}
