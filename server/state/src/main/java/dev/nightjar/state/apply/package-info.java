/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The deterministic state machine: decodes the commands of committed log entries, checks them against the current
 * state, executes them and publishes the results. Corresponds to etcd's {@code etcdserver/apply} and
 * {@code etcdserver/txn} packages.
 *
 * <p>Start with {@link dev.nightjar.state.apply.Applier}. {@link dev.nightjar.state.apply.CommandCodec} defines the
 * format of log entries. State changes only on the apply thread; {@link dev.nightjar.state.apply.RequestChecks} and
 * {@link dev.nightjar.state.apply.TxnReader} can be used from any thread.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state.apply;
