/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The JSON gateway, compared with etcd's. Start with {@code GatewayCompatTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.gateway;
