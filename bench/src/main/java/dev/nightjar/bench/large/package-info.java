/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** A store that is larger than memory. Start at {@link dev.nightjar.bench.large.LargeStoreScenario}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.large;
