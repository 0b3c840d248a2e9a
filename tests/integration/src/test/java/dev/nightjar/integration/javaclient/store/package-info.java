/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The contract of the Java API on every transport, and the client with a single server. */
@NullMarked
package dev.nightjar.integration.javaclient.store;

import org.jspecify.annotations.NullMarked;
