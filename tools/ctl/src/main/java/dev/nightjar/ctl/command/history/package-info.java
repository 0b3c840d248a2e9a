/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The {@code diff} and {@code revert} commands, which read earlier revisions through etcd's API alone. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.history;
