/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.LoggerFactory;

/** A watch on one member delivers every event exactly once across snapshot installs and leader changes. */
@Timeout(120)
@Tag("faults")
class WatchContinuityTest {
    /** Several times the number of entries that the Raft log retains. */
    private static final int WRITES = 300;

    private static ApiClient connect(LocalCluster cluster, int member) {
        return new ApiClient(cluster.member(member).endpoint().substring("http://".length()));
    }

    private static long write(ApiClient api) {
        long revision = 0;
        for (int i = 0; i < WRITES; i++) {
            revision = api.put("key", "value" + i);
        }
        return revision;
    }

    /** Asserts that the next events have exactly the revisions {@code from} to {@code to}, in order. */
    private static void assertRevisions(WatchCall watch, long from, long to) {
        List<Long> revisions = watch.events(Math.toIntExact(to - from + 1)).stream()
                .flatMap(response -> response.getEventsList().stream())
                .map(Event::getKv)
                .map(kv -> kv.getModRevision())
                .toList();
        assertThat(revisions).isEqualTo(LongStream.rangeClosed(from, to).boxed().toList());
    }

    @Test
    void watch_has_no_gap_or_duplicate_across_a_snapshot_install() throws Exception {
        Logger log = (Logger) LoggerFactory.getLogger("dev.nightjar.replication.NodeStateMachine");
        ListAppender<ILoggingEvent> appender = new ListAppender<>();
        appender.start();
        log.addAppender(appender);
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(3).with("snapshot-count", "20"))) {
            int leader = cluster.leader();
            int isolated = (leader + 1) % 3;
            try (ApiClient leaderApi = connect(cluster, leader);
                    ApiClient followerApi = connect(cluster, isolated);
                    WatchCall watch = WatchCall.open(followerApi)) {
                long first =
                        watch.createAndAwait(WatchCall.key("key")).getHeader().getRevision() + 1;
                cluster.firewall().isolate(isolated);
                long last = write(leaderApi);
                cluster.firewall().heal();
                assertRevisions(watch, first, last);
                long next = followerApi.put("key", "after");
                assertRevisions(watch, last + 1, next);
            }
            assertThat(appender.list).anyMatch(line -> line.getMessage().equals("applied snapshot"));
        } finally {
            log.detachAppender(appender);
        }
    }

    @Test
    void watch_has_no_gap_or_duplicate_across_a_leader_change() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3)) {
            int leader = cluster.leader();
            int other = (leader + 1) % 3;
            try (ApiClient followerApi = connect(cluster, other);
                    WatchCall watch = WatchCall.open(followerApi)) {
                long first =
                        watch.createAndAwait(WatchCall.key("key")).getHeader().getRevision() + 1;
                long before = write(followerApi);
                cluster.member(leader).kill();
                long last = write(followerApi);
                assertThat(last).isEqualTo(before + WRITES);
                assertRevisions(watch, first, last);
            }
        }
    }
}
