/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the web console in headless Chromium. The scenarios are in {@code tests/integration/clients/console}. */
@NullMarked
package dev.nightjar.integration.console;

import org.jspecify.annotations.NullMarked;
