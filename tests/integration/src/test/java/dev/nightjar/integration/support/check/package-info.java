/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Recorders and checkers for client-observed histories: watch guarantees, linearizability and lease expiry. Start with
 * {@code History} (the model of the store), {@code WatchLog} (the responses to one watch) and {@code WatchRule} (the
 * guarantees).
 */
@NullMarked
package dev.nightjar.integration.support.check;

import org.jspecify.annotations.NullMarked;
