/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The {@code subscribe} command, which prints changes, passes them to a program, or keeps a directory equal to a prefix.
 * Start with {@link dev.nightjar.ctl.command.subscribe.Hook}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.subscribe;
