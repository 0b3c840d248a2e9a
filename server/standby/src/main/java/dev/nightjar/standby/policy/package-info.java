/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The decisions of a standby's leader, without clocks, randomness, threads or I/O. Start reading at {@link
 * dev.nightjar.standby.policy.StandbyPolicy}, which turns events into actions. All times are in milliseconds since the
 * member became the leader.
 */
@NullMarked
package dev.nightjar.standby.policy;

import org.jspecify.annotations.NullMarked;
