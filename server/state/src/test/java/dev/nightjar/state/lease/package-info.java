/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the lease data structures. The effect of leases on keys is tested in {@code state.apply}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state.lease;
