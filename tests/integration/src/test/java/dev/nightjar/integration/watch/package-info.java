/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests of the Watch API over raw gRPC streams: creation, history, cancellation, IDs, progress, fragments and slow
 * readers. Each test runs against a new server of every selected kind. Start with {@code WatchCreateTest}.
 */
@NullMarked
package dev.nightjar.integration.watch;

import org.jspecify.annotations.NullMarked;
