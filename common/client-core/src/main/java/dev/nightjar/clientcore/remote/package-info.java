/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The network transport: gRPC connections, health checks and failover. Start with
 * {@link dev.nightjar.clientcore.remote.FailoverRouter}.
 */
@NullMarked
package dev.nightjar.clientcore.remote;

import org.jspecify.annotations.NullMarked;
