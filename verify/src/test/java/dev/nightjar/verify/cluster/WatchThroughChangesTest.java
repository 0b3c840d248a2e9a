/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.api.mvccpb.Event;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.WatchCall;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.LoggerFactory;

/** One watch on one member, while the cluster changes under it: every event comes, and comes once. */
@Timeout(120)
class WatchThroughChangesTest {
    /** Several times what the log keeps. */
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

    /** Reads until the watch has told of a revision; all before it that the watch owes must have come, in order. */
    private static void requireAll(WatchCall watch, long from, long to) {
        List<Long> told = watch.events(Math.toIntExact(to - from + 1)).stream()
                .flatMap(response -> response.getEventsList().stream())
                .map(Event::getKv)
                .map(kv -> kv.getModRevision())
                .toList();
        assertThat(told).isEqualTo(LongStream.rangeClosed(from, to).boxed().toList());
    }

    @Test
    void a_watch_has_no_gap_and_no_repeat_where_a_snapshot_took_the_place_of_the_store() throws Exception {
        Logger log = (Logger) LoggerFactory.getLogger("dev.nightjar.server.node.NodeStateMachine");
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        log.addAppender(lines);
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(3).with("snapshot-count", "20"))) {
            int leader = cluster.leader();
            int away = (leader + 1) % 3;
            try (ApiClient there = connect(cluster, leader);
                    ApiClient here = connect(cluster, away);
                    WatchCall watch = WatchCall.open(here)) {
                long first = watch.created(WatchCall.key("key")).getHeader().getRevision() + 1;
                cluster.firewall().isolate(away);
                long last = write(there);
                cluster.firewall().heal();
                requireAll(watch, first, last);
                long next = here.put("key", "after");
                requireAll(watch, last + 1, next);
            }
            assertThat(lines.list).anyMatch(line -> line.getMessage().equals("applied snapshot"));
        } finally {
            log.detachAppender(lines);
        }
    }

    @Test
    void a_watch_has_no_gap_and_no_repeat_where_another_leader_took_over() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(3)) {
            int leader = cluster.leader();
            int other = (leader + 1) % 3;
            try (ApiClient here = connect(cluster, other);
                    WatchCall watch = WatchCall.open(here)) {
                long first = watch.created(WatchCall.key("key")).getHeader().getRevision() + 1;
                long before = write(here);
                cluster.member(leader).kill();
                long last = write(here);
                assertThat(last).isEqualTo(before + WRITES);
                requireAll(watch, first, last);
            }
        }
    }
}
