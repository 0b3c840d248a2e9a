/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the standby's decisions against a model of its source, and of the parts that need no server. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.standby.policy;
