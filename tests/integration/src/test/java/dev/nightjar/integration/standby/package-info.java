/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** A standby that follows etcd, and its promotion. Start reading at {@code FollowingTest} or {@code StandbyRoundsTest}. */
@NullMarked
package dev.nightjar.integration.standby;

import org.jspecify.annotations.NullMarked;
