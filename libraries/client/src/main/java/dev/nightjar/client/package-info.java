/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** A client for Nightjar and etcd clusters. Start with {@link dev.nightjar.client.NightjarClient}. */
@NullMarked
package dev.nightjar.client;

import org.jspecify.annotations.NullMarked;
