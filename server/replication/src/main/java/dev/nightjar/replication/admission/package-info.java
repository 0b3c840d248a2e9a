/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Decides whether a write fits: the backend quota with its {@code NOSPACE} alarm, and the memory limit of the
 * replicated state. It also evicts readers that retain space which writes need.
 *
 * <p>Start at {@link dev.nightjar.replication.admission.StoreQuota} and
 * {@link dev.nightjar.replication.admission.StateLimit}. Depends on {@code replication.proposal} and {@code bootstrap.datadir}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.admission;
