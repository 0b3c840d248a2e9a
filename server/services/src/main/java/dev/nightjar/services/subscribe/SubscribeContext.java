/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.state.apply.Registries;

/** The settings and collaborators that the subscriptions of one event loop share. */
record SubscribeContext(
        ReadPath reads,
        WatchShards shards,
        Registries registries,
        RequestObserver observer,
        int maxKeyBytes,
        MinReadRate minReadRate,
        ChunkSender.Readers readers,
        BookmarkTimers bookmarks) {}
