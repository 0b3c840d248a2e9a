/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The Lease service, and the Lock and Election services that are built on leases. Start with
 * {@link dev.nightjar.services.lease.LeaseServer} for leases, and with
 * {@link dev.nightjar.services.lease.LockQueue} for locks and elections.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.lease;
