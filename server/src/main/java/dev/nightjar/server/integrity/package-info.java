/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Consistency checks between members: that they store the same data, and which version they all support. They
 * correspond to {@code corrupt.go} and the version monitor in etcd's {@code etcdserver} package.
 *
 * <p>Start at {@link dev.nightjar.server.integrity.CorruptionChecker}. The checks run on the threads of
 * {@code server.node}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.integrity;
