/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The KV service: Range, RangeStream, Put, DeleteRange, Txn and Compact, with the limits on transactions and on
 * response memory. Start with {@link dev.nightjar.services.kv.KvServer}.
 * {@link dev.nightjar.services.kv.KeysServer} lists keys as folders.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.kv;
