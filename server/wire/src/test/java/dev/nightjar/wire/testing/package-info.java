/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Fixtures shared by the tests of the wire module. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.testing;
