/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Runs a cluster in one JVM and injects network, disk and process faults, for tests and local experiments. Faults are
 * injected through {@link dev.nightjar.server.ServerEnvironment}. Start reading at
 * {@link dev.nightjar.testkit.LocalCluster}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.testkit;
