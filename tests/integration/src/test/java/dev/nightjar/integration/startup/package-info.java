/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** How the process starts, and how it reports a configuration that cannot work. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.startup;
