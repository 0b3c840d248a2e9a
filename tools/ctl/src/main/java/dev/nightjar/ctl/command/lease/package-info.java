/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The {@code lease} commands, and {@code lock} and {@code elect}, which build on leases. Start with
 * {@link dev.nightjar.ctl.command.lease.LeaseCommands}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.lease;
