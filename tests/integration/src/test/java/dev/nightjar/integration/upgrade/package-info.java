/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Upgrades from earlier releases, which {@code UpgradableServer} builds from the Git history. */
@NullMarked
package dev.nightjar.integration.upgrade;

import org.jspecify.annotations.NullMarked;
