/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * What a {@link dev.nightjar.bench.scenario.Scenario} is, and the {@link dev.nightjar.bench.scenario.Trial} that it
 * runs in.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.scenario;
