/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import dev.nightjar.NightjarException;
import dev.nightjar.junit.internal.ClusterSpec;
import dev.nightjar.junit.internal.Launcher;
import java.io.PrintStream;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/** A JUnit-managed cluster and its per-test lifecycle. The cluster starts on first use. Thread-safe. */
final class Fixture {
    private static final Map<Key, Fixture> SHARED = new ConcurrentHashMap<>();

    private final NightjarCluster cluster;
    private final boolean shared;
    private final boolean resetBeforeEach;

    /** Serializes tests that reset the cluster, which would otherwise delete each other's data. */
    private final Lock testLock = new ReentrantLock();

    private record Key(ClusterSpec spec, Launcher launcher, boolean resetBeforeEach) {}

    private Fixture(Key key, boolean shared) {
        this.cluster = new NightjarCluster(key.spec(), key.launcher());
        this.shared = shared;
        this.resetBeforeEach = key.resetBeforeEach();
    }

    static Fixture of(ClusterSpec spec, Launcher launcher, boolean shared, boolean resetBeforeEach) {
        Key key = new Key(spec, launcher, resetBeforeEach);
        if (!shared) {
            return new Fixture(key, false);
        }
        return SHARED.compute(
                key,
                (unusedKey, existing) ->
                        existing == null || existing.cluster.backend().isClosed() ? new Fixture(key, true) : existing);
    }

    NightjarCluster cluster() {
        return cluster;
    }

    boolean isShared() {
        return shared;
    }

    void beforeAll() {
        cluster.backend().start();
    }

    void beforeEach(ExtensionContext context) {
        cluster.backend().start();
        if (resetBeforeEach) {
            testLock.lock();
            Cleanup.register(context, testLock::unlock);
            cluster.reset();
        }
    }

    void printLogIfFailed(ExtensionContext context) {
        boolean failed = context.getExecutionException()
                .filter(thrown -> !(thrown instanceof TestAbortedException))
                .isPresent();
        if (failed && cluster.backend().isRunning()) {
            PrintStream testOutput = System.err; // build tools and IDEs attach it to the test's report
            testOutput.println("Nightjar's log at the failure of " + context.getDisplayName() + ":" + indentedLog());
        }
    }

    private String indentedLog() {
        String lineStart = System.lineSeparator() + "  ";
        try {
            return lineStart + String.join(lineStart, cluster.log());
        } catch (NightjarException e) {
            return lineStart + "not available: " + e.getMessage();
        }
    }

    /** Closes the cluster unless it is shared. */
    void release() {
        if (!shared) {
            cluster.close();
        }
    }
}
