/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Ranges, puts and transactions, compared with etcd field by field. Start with {@code KvCompatTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.kv;
