/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Building blocks shared by several modules: threads, executors and throttling. Independent of keys, Raft and the
 * network.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.base;
