/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The {@code make-mirror} command, which copies a key range to another cluster and then applies its changes.
 * {@link dev.nightjar.ctl.command.mirror.Mirror} describes the algorithm.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.mirror;
