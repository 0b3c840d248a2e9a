/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The Watch service, which connects gRPC streams to the watch shards of {@code watch} and encodes their responses.
 * Start with {@link dev.nightjar.services.watch.ServerWatchStream}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.watch;
