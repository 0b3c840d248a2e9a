/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** File systems for the tests of other modules, which get this package as a test jar. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.fs.testing;
