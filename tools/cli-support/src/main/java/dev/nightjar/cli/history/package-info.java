/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The options, filters and output that {@code ctl log} and {@code backup log} share. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.cli.history;
