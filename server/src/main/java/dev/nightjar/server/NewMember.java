/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.server.bootstrap.Bootstrap;
import dev.nightjar.server.bootstrap.BootstrapException;
import dev.nightjar.server.bootstrap.FirstStart;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.MemberInitializer;
import dev.nightjar.server.node.datadir.UnusableFilesException;

/** What comes before a member takes part for the first time, or goes on without the others. Stateless. */
final class NewMember {
    private NewMember() {}

    /** Learns how the member begins, and makes the files that it has to begin with. */
    static Bootstrap prepare(ServerConfig config) throws StartFailure {
        ServerConfig.Member member = config.member();
        try {
            Bootstrap bootstrap = FirstStart.learn(config);
            if (bootstrap.voters().size() > 1) {
                new MemberInitializer(member.dataDir(), member.walDir(), bootstrap.identity(), bootstrap.members())
                        .bootstrap();
            }
            if (config.cluster().forceNew() && Identity.isIn(member.dataDir())) {
                MemberInitializer.forceNewCluster(member.dataDir(), member.walDir());
            }
            return bootstrap;
        } catch (BootstrapException | UnusableFilesException e) {
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }
}
