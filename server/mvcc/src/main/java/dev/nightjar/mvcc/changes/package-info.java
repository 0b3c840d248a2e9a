/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The history of changes in revision order, for watchers. Start at {@link dev.nightjar.mvcc.changes.ChangeSource}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.changes;
