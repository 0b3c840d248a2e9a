/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Runs Nightjar, an etcd-compatible server, inside this JVM. This is the only public package of the library.
 *
 * <p>Start with {@link dev.nightjar.Nightjar}. Connect any etcd client to its endpoints, or use its {@link
 * dev.nightjar.Store} without a network. No argument or result is null, and all values are immutable.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar;
