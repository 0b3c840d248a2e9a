/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The health endpoints and the metrics, compared with etcd's. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.monitoring;
