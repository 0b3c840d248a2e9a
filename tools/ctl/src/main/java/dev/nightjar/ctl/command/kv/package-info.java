/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The key-value commands: {@code get}, {@code ls}, {@code put}, {@code del}, {@code txn} and {@code compaction}.
 * Start with {@link dev.nightjar.ctl.command.kv.GetCommand}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.kv;
