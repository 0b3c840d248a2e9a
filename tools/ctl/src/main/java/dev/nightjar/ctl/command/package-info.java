/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Base classes, global options and input parsing shared by the commands in the subpackages. Start with
 * {@link dev.nightjar.ctl.command.CommandContext}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command;
