/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A single Nightjar member, or a follower in a cluster. All members run in this JVM, where they start much faster, so there
 * is no process to inspect and they write to the test's log. Not thread-safe.
 */
final class LocalServer extends ServerUnderTest {
    private final ClusterSettings settings;
    private @Nullable LocalCluster cluster;
    private int memberIndex;

    /** @param flags flags for all members */
    LocalServer(int members, Path directory, List<String> flags) {
        super(directory, flags);
        ClusterSettings parsed = ClusterSettings.of(members);
        for (String flag : flags) {
            if (flag.startsWith("--")) { // the rest are JVM options
                int end = flag.indexOf('=');
                parsed = end < 0
                        ? parsed.with(flag.substring(2), "true")
                        : parsed.with(flag.substring(2, end), flag.substring(end + 1));
            }
        }
        settings = parsed;
    }

    private LocalMember member() {
        if (cluster == null) {
            throw new IllegalStateException("never started");
        }
        return cluster.member(memberIndex);
    }

    @Override
    public void start() {
        try {
            if (cluster == null) {
                cluster = LocalCluster.start(settings);
                memberIndex = (cluster.leader() + 1) % settings.ports().size();
            } else {
                member().start();
            }
        } catch (StartupException e) {
            throw new AssertionError("the cluster failed to start", e);
        }
    }

    @Override
    public void kill() {
        member().kill();
    }

    @Override
    public int terminate() {
        member().stop();
        return 0;
    }

    @Override
    public void pause() {
        member().pause();
    }

    @Override
    public void resume() {
        member().resume();
    }

    @Override
    public boolean isAlive() {
        return cluster != null && member().isRunning();
    }

    @Override
    public String endpoint() {
        String url = member().endpoint();
        return url.substring(url.indexOf("//") + 2);
    }

    @Override
    public int clientPort() {
        String url = member().endpoint();
        return Integer.parseInt(url.substring(url.lastIndexOf(':') + 1));
    }

    @Override
    public Path dataDirectory() {
        throw new UnsupportedOperationException("an in-process member has no accessible data directory");
    }

    @Override
    public void close() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Override
    protected List<String> program() {
        throw new UnsupportedOperationException("an in-process member has no command line");
    }

    @Override
    public void trimMemory() {
        // The heap is shared with the test.
    }

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }
}
