/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Replicated metadata that is stored alongside the keys: members, alarms, leases, users and roles. A row is a typed
 * key-value pair without history, written in the same frames as the keys. Start reading at
 * {@link dev.nightjar.mvcc.rows.Rows}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.rows;
