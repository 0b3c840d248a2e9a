/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The Raft log on disk. It appends a group of entries with one write and one fsync, truncates at either end, and
 * distinguishes a torn write from corruption after a crash. It does not depend on JRaft.
 *
 * <p>Start with {@link dev.nightjar.consensus.log.RaftLog}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus.log;
