/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Checks the manual: its links and size, what it says about the code, and the site that is built from it. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.manual;
