/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The Java client under faults, on clusters of Nightjar and of etcd. Start reading at {@code ClientRoundsTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.javaclient;
