/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The membership changes that a running cluster makes by itself. {@link dev.nightjar.replication.join.JoinHandler} admits an
 * empty member, {@link dev.nightjar.replication.join.AutoPromotion} makes it a voter, and
 * {@link dev.nightjar.replication.join.MemberListReconciler} follows the list of members of an embedded cluster.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.join;
