/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Command-line conventions on top of picocli, shared by {@code nightjar} and {@code nightjar ctl}: the help layout,
 * usage errors with suggestions, progress bars, times as arguments, and the {@code help} and {@code completion}
 * commands. Start with {@link dev.nightjar.cli.HelpLayout}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.cli;
