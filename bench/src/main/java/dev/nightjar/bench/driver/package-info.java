/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The servers under test. A {@link dev.nightjar.bench.driver.Target} opens a
 * {@link dev.nightjar.bench.driver.Cluster}, which consists of local processes or of remote endpoints.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.driver;
