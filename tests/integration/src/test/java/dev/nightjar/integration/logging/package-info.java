/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the server's log output and distributed tracing. Start with {@code JsonLogFormatTest}. */
@NullMarked
package dev.nightjar.integration.logging;

import org.jspecify.annotations.NullMarked;
