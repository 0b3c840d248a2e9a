/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Unit tests of the JSON gateway. The end-to-end tests are in {@code tests/integration}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.gateway;
