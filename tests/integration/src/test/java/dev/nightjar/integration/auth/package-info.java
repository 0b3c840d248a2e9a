/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Authentication, authorization and TLS tests that involve timing, streams or restarts. The per-method permission
 * checks are in the {@code auth*.txt} scripts of {@code KvCompatTest}. Start reading at {@code TokenTest}.
 */
@NullMarked
package dev.nightjar.integration.auth;

import org.jspecify.annotations.NullMarked;
