/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Resource limit and isolation tests: a server must bound its memory and keep serving other clients under large,
 * stalled, malformed or hostile requests.
 */
@NullMarked
package dev.nightjar.integration.overload;

import org.jspecify.annotations.NullMarked;
