/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Leases, their attached keys and their expiry. A lease that is not renewed expires, but never before its TTL has
 * elapsed.
 *
 * <p>Start at {@link dev.nightjar.state.lease.Lessor}. Depends on {@code mvcc}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state.lease;
