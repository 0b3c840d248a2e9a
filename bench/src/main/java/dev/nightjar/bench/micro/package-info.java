/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** JMH microbenchmarks of the key index, the Raft log and watch matching. {@code bench/micro} runs them. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.micro;
