/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The key-value scenarios. Start with {@link dev.nightjar.bench.kv.KvScenarios}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.kv;
