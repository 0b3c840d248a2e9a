/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Runs the replicated state machine: connects the Raft log ({@code consensus}) with {@code state}, and owns the threads
 * of both. This corresponds to etcd's {@code etcdserver} package.
 *
 * <p>Start at {@link dev.nightjar.replication.Node}; {@link dev.nightjar.replication.NodeStateMachine} is the apply
 * loop. Of the sub-packages, only {@code integrity}, {@code join} and {@code standby} depend on this one.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication;
