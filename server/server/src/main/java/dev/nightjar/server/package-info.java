/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Assembles and runs a member. Start with {@link dev.nightjar.server.NightjarServer}, the entry point for the launcher
 * and for embedding; {@link dev.nightjar.server.ServerStartup} shows how the components are wired together. This
 * package depends on all its sub-packages, and none of them depends on it.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server;
