/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Authentication: the providers of auth tokens (simple and JWT). Authorization is in {@code state.auth}.
 *
 * <p>Start with {@link dev.nightjar.services.token.TokenProvider}. The package starts no threads; executors,
 * clocks and random sources are injected. Tokens and keys never appear in log lines, exceptions or
 * {@code toString}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.token;
