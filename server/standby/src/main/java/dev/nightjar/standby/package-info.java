/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * A cluster that follows another one, its source, through etcd's API, and can take over from it. {@link
 * dev.nightjar.standby.Standby} is the entry point, and {@link dev.nightjar.standby.HostCluster} is what it needs from
 * the server. Only the Raft leader contacts the source, with threads that may block; what it learns takes effect through
 * the log.
 */
@NullMarked
package dev.nightjar.standby;

import org.jspecify.annotations.NullMarked;
