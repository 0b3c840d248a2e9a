/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Three members with mutual TLS under a moderate load. {@link dev.nightjar.bench.everyday.EverydayScenario} has the
 * phases, and {@link dev.nightjar.bench.everyday.EverydayLoad} the requests.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.everyday;
