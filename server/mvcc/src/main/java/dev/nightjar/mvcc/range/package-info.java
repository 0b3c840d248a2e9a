/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Key ranges and their unions, for watches and permissions. Start at {@link dev.nightjar.mvcc.range.KeyRange}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.range;
