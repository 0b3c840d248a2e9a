/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The membership and maintenance commands. Start with
 * {@link dev.nightjar.ctl.command.cluster.EndpointCommand}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.command.cluster;
