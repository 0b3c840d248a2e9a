/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Calls to the etcd API with a deadline, login and retries, independent of the transport. Start with
 * {@link dev.nightjar.clientcore.Rpc}.
 */
@NullMarked
package dev.nightjar.clientcore;

import org.jspecify.annotations.NullMarked;
