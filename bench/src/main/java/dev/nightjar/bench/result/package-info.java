/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Raw results and their files. Start with {@link dev.nightjar.bench.result.Row}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.result;
