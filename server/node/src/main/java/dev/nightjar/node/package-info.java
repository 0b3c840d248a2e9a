/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * One cluster member: it connects the Raft log ({@code consensus}) with the state machine ({@code state}) and owns the
 * files and threads of both. This corresponds to etcd's {@code etcdserver} package.
 *
 * <p>Start at {@link dev.nightjar.node.Node}; {@link dev.nightjar.node.NodeStateMachine} is the apply
 * loop. Of the sub-packages, only {@code integrity} and {@code standby} depend on this one.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.node;
