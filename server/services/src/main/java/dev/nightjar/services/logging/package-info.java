/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * {@link dev.nightjar.services.logging.JsonValues} renders the values of log fields as JSON. The backend is configured by the
 * launcher, not here.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.logging;
