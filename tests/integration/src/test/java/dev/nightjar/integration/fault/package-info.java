/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Black-box tests of the server under faults and overload. {@code injection} checks consistency under random faults,
 * {@code recovery} covers startup, corruption and disk problems, and {@code overload} covers resource limits and
 * hostile clients. Every randomized test prints its seed; {@code -Dnightjar.seed=N} replays it.
 */
@NullMarked
package dev.nightjar.integration.fault;

import org.jspecify.annotations.NullMarked;
