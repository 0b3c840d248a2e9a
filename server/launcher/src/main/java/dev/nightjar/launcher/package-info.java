/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The server process: command line, signals, exit codes and lifecycle log lines as tools for etcd expect them, plus the
 * {@code snapshot}, {@code store} and {@code dev-cluster} subcommands. An embedded server uses none of this. Start with
 * {@link dev.nightjar.launcher.Main}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.launcher;
