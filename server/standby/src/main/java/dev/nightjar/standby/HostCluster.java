/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.formats.snapshot.StateSize;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** What a standby needs from the member that it runs in. Thread-safe. */
public interface HostCluster {

    long clusterId();

    StoreReader store();

    Registries registries();

    /** Returns this member's term if it is the leader and has applied all entries of earlier terms, otherwise 0. */
    long leaderTerm();

    /**
     * Appends a command in the given term or not at all, after the commands of earlier calls. The future completes once
     * the command is published.
     */
    CompletableFuture<Result> propose(long term, CommandType type, byte[] body);

    /** Returns why the cluster cannot take more data now, or null. */
    @Nullable
    String checkCapacity();

    /** Returns why the cluster cannot hold a snapshot with this many bytes of keys and values, or null if it can. */
    @Nullable
    String checkCapacity(long bytes, StateSize state);

    /** Returns a directory for temporary files, which may not exist yet. */
    Path directory();

    /** Returns the newest etcd version whose snapshots can be read. */
    String etcdVersion();

    /** Returns the time in milliseconds since the Unix epoch. */
    long millis();
}
