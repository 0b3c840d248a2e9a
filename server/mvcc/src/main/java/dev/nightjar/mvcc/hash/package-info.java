/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Checksums of the history: etcd's {@link dev.nightjar.mvcc.hash.KvHash}, and the {@link dev.nightjar.mvcc.hash.HistoryDigest}
 * that proves a backup.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.hash;
