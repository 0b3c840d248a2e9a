/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.junit.jupiter.api.Assertions.assertAll;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** Owns the Prometheus server, the clusters and the clients of a test. */
abstract class MonitoringFixture {
    static final String JOB = "nightjar";

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();

    @TempDir
    Path directory;

    /** Starts Prometheus, and returns its view of {@link #JOB}. */
    JobView scrape(Map<String, List<MemberPorts>> jobs) throws IOException {
        return new JobView(own(new Prometheus(directory, jobs)), JOB);
    }

    JobView scrape(ClusterSettings settings) throws IOException {
        return scrape(Map.of(JOB, settings.ports()));
    }

    LocalCluster start(ClusterSettings settings) throws StartupException {
        return own(LocalCluster.start(settings));
    }

    ApiClient connect(LocalMember member) {
        return own(new ApiClient(URI.create(member.endpoint()).getAuthority()));
    }

    /** Closes a resource after the test, before those that were added earlier. */
    <T extends AutoCloseable> T own(T resource) {
        resources.push(resource);
        return resource;
    }

    static void disarm(ApiClient api) {
        api.maintenance()
                .alarm(AlarmRequest.getDefaultInstance())
                .getAlarmsList()
                .forEach(alarm -> alarm(api, AlarmAction.DEACTIVATE, alarm.getAlarm(), alarm.getMemberID()));
    }

    static void alarm(ApiClient api, AlarmAction action, AlarmType type, long member) {
        var _ = api.maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(action)
                        .setAlarm(type)
                        .setMemberID(member)
                        .build());
    }

    @AfterEach
    void closeResources() {
        assertAll(resources.stream().map(resource -> resource::close));
    }
}
