/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Compares the Java client with jetcd. Start at {@link dev.nightjar.bench.client.ClientSpeedScenario}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.client;
