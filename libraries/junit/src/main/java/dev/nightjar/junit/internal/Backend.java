/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.Store;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * A running cluster. The methods are specified by {@link dev.nightjar.junit.NightjarCluster} and {@link
 * dev.nightjar.junit.ClusterMember}. Calls may cross a process boundary, so method names are unique, and arguments and
 * results are serializable JDK types, except for {@link #store}. Thread-safe.
 */
public interface Backend extends AutoCloseable {
    List<String> endpoints();

    List<String> peerUrls();

    String caFile();

    Store store();

    long put(String key, String value);

    @Nullable
    String get(String key);

    SortedMap<String, String> getPrefix(String prefix);

    boolean delete(String key);

    long revision();

    void reset();

    void stopAll();

    void startAll();

    boolean isRunning(int member);

    void stop(int member);

    void kill(int member);

    void start(int member);

    void pause(int member);

    void resume(int member);

    void partition(List<Integer> side);

    void heal();

    int leader();

    void moveLeader(int target);

    void expireLease(long id);

    void expireLeaseOf(String key);

    void advanceLeaseTime(Duration time);

    void dropWatchStreams();

    long compact();

    /** Stops the delivery of watch events, and returns a revision above which none has been delivered. */
    long holdWatches();

    /** Compacts so far beyond the revision of {@link #holdWatches} that no watch can resume, and cancels all watches. */
    long compactUnderWatchers(long delivered);

    void releaseWatches();

    void raiseNoSpace();

    void clearNoSpace();

    List<String> log();

    @Override
    void close();
}
