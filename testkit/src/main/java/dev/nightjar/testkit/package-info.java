/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Whole clusters in one process, for tests and to try things out: members on free ports and directories of their own,
 * and what the world does to them. Purpose: to find out what a program does when a leader is cut off, a machine stands
 * still or a disk is full. Any thread; each member has threads of its own. May depend on {@code server} and on what its
 * {@link dev.nightjar.server.ServerEnvironment} name. Start reading at {@link dev.nightjar.testkit.LocalCluster}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.testkit;
