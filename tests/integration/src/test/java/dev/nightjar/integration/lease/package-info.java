/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Lease expiry and renewal, and the lock and election services built on leases. Start reading at
 * {@code LeaseExpiryTest}.
 */
@NullMarked
package dev.nightjar.integration.lease;

import org.jspecify.annotations.NullMarked;
