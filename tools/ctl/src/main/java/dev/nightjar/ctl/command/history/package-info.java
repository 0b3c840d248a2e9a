/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The {@code log}, {@code diff}, {@code revert}, {@code export} and {@code import} commands. Given revisions, all but the
 * first use only etcd's API. {@code revert} and {@code import} write through {@code WritePlan}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.history;
