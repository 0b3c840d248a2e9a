/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of failover and watches, without a socket. Start with {@code FakeCluster}. */
@NullMarked
package dev.nightjar.clientcore.remote;

import org.jspecify.annotations.NullMarked;
