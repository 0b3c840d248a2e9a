/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Clients for communication between members. Start with {@link dev.nightjar.wire.outbound.StreamClient}, which opens the
 * long-lived gRPC streams between peers.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.outbound;
