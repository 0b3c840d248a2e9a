/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of sessions, locks, elections, the service registry and atomic updates. Start with {@code RecipeContract}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.javaclient.recipes;
