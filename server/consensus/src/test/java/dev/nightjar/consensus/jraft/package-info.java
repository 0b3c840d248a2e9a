/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the JRaft adapter: startup, failures, overload and the class path. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus.jraft;
