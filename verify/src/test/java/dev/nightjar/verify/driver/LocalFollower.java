/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import dev.nightjar.server.StartFailure;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * One of three members of Nightjar that does not lead. All are within this JVM, where they start in a fraction of the
 * time; so there is no process to look into, and their log is that of the test. Owned by the test's thread.
 */
final class LocalFollower extends ServerUnderTest {
    private static final int MEMBERS = 3;

    private final ClusterSettings settings;
    private @Nullable LocalCluster cluster;
    private int number;

    /** @param flags of all three */
    LocalFollower(Path directory, List<String> flags) {
        super(directory, flags);
        ClusterSettings all = ClusterSettings.of(MEMBERS);
        for (String flag : flags) {
            if (flag.startsWith("--")) { // the others are for a JVM
                int end = flag.indexOf('=');
                all = end < 0
                        ? all.with(flag.substring(2), "true")
                        : all.with(flag.substring(2, end), flag.substring(end + 1));
            }
        }
        settings = all;
    }

    private LocalMember member() {
        if (cluster == null) {
            throw new IllegalStateException("never started");
        }
        return cluster.member(number);
    }

    @Override
    public void start() {
        try {
            if (cluster == null) {
                cluster = LocalCluster.start(settings);
                number = (cluster.leader() + 1) % MEMBERS;
            } else {
                member().start();
            }
        } catch (StartFailure e) {
            throw new AssertionError("the cluster does not start", e);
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
    public void halt() {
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
        throw new UnsupportedOperationException("its files are gone with it");
    }

    @Override
    public void close() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Override
    protected List<String> program() {
        throw new UnsupportedOperationException("there is no process");
    }

    @Override
    public void settleMemory() {
        // It is the test's.
    }

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }
}
