/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Integrity checks: that the members store the same data, that the local files are intact, and which version all
 * members support. The first and the last correspond to {@code corrupt.go} and the version monitor in etcd's
 * {@code etcdserver} package.
 *
 * <p>Start at {@link dev.nightjar.replication.integrity.CorruptionChecker}. The checks run on the threads of
 * {@code replication}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.integrity;
