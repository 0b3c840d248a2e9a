/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Load generation and measurement. Start with {@link dev.nightjar.bench.load.Load}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.load;
