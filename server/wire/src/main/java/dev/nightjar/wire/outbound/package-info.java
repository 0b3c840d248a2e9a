/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Clients for communication between members. Start with {@link dev.nightjar.wire.outbound.SimpleHttpClient}, which
 * also opens the upgraded connections between peers.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.outbound;
