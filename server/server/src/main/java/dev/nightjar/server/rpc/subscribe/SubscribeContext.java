/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.subscribe;

import dev.nightjar.core.apply.Registries;
import dev.nightjar.server.node.ReadPath;
import dev.nightjar.server.node.WatchShards;
import dev.nightjar.server.rpc.ChunkSender;
import dev.nightjar.server.rpc.ChunkedResponse.MinReadRate;
import dev.nightjar.server.rpc.RequestObserver;

/** The settings and collaborators that the subscriptions of one event loop share. */
record SubscribeContext(
        ReadPath reads,
        WatchShards shards,
        Registries registries,
        RequestObserver observer,
        int maxKeyBytes,
        MinReadRate minReadRate,
        PermissionMonitor permissions,
        ChunkSender.Readers readers) {}
