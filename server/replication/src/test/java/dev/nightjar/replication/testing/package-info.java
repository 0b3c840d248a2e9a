/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Fixtures that the tests of other modules also use. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.testing;
