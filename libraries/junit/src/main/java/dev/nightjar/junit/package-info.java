/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Runs etcd-compatible servers for tests, on Java 17 or later and JUnit 5.8 or later. Start with {@link
 * dev.nightjar.junit.NightjarTest}; {@link dev.nightjar.junit.NightjarCluster} has the fault controls.
 */
@NullMarked
package dev.nightjar.junit;

import org.jspecify.annotations.NullMarked;
