/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The {@code log}, {@code diff} and {@code revert} commands. Given revisions, the last two use only etcd's API. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.history;
