/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The commands of {@code ctl}, against Nightjar and etcd, and the procedures of the runbook. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.ctl;
