/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The digest by which a store and its backup prove that they have the same history. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.core.mvcc.digest;
