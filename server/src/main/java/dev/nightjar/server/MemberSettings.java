/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.server.bootstrap.Bootstrap;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.node.NodeSettings;
import dev.nightjar.server.node.maintenance.CompactionSettings;
import java.time.Duration;

/** What a member has to know of the configuration. */
final class MemberSettings {

    private MemberSettings() {}

    static NodeSettings of(ServerConfig config, Bootstrap bootstrap) {
        Member member = Member.newBuilder()
                .setName(config.member().name())
                .addAllPeerURLs(ServerUrl.texts(config.peer().advertiseUrls()))
                .addAllClientURLs(ServerUrl.texts(config.client().advertiseUrls()))
                .build();
        ServerConfig.Requests requests = config.requests();
        WatchLimits.Stream stream = WatchLimits.Stream.DEFAULT;
        WatchLimits watch = new WatchLimits(
                WatchLimits.DEFAULT.historyBytes(),
                WatchLimits.Turn.DEFAULT,
                WatchLimits.CatchUp.DEFAULT,
                WatchLimits.Revision.DEFAULT,
                new WatchLimits.Stream(
                        stream.watchersPerStream(),
                        stream.watchersPerConnection(),
                        stream.responseBytes(),
                        requests.maxMessageBytes(),
                        stream.canceledIds()),
                requests.watchProgressNotifyInterval(),
                config.maxThrottleDelay());
        return new NodeSettings(
                config.member().dataDir(),
                config.member().walDir(),
                bootstrap.identity(),
                member,
                bootstrap.voters(),
                new NodeSettings.Timing(
                        config.raft().heartbeatInterval(), config.raft().electionTimeout()),
                config.storage().quotaBytes(),
                config.raft().snapshotCount(),
                watch,
                config.storage().fsync(),
                compaction(config.storage().compaction(), config.maxThrottleDelay()));
    }

    private static CompactionSettings compaction(ServerConfig.Compaction asked, Duration maxThrottleDelay) {
        CompactionSettings.Mode mode = switch (asked.mode()) {
            case PERIODIC -> CompactionSettings.Mode.PERIODIC;
            case REVISION -> CompactionSettings.Mode.REVISION;
        };
        return new CompactionSettings(
                mode, asked.retention(), asked.batchLimit(), asked.sleepInterval(), maxThrottleDelay);
    }
}
