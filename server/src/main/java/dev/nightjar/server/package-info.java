/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Assembles a server. {@link dev.nightjar.server.NightjarServer} starts and stops it, each on a temporary thread while
 * the caller waits; the other classes open its ports and connect the node to metrics and health endpoints. May depend on
 * every package of this module. Start reading at {@link dev.nightjar.server.NightjarServer}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server;
