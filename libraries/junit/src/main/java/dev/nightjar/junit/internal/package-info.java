/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Not API. {@link dev.nightjar.junit.internal.Backend} is implemented by {@code LocalBackend}, which needs Java 25, and
 * is reached either directly or through {@code ChildProcess}. Only {@code LocalBackend}, {@code Members} and {@code
 * Admin} may refer to the server's classes, which older JVMs cannot load.
 */
@NullMarked
package dev.nightjar.junit.internal;

import org.jspecify.annotations.NullMarked;
