/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The API of a watchable key-value store, for a remote Nightjar or etcd cluster and for a server in this JVM.
 *
 * <p>Get a {@link dev.nightjar.Store} from {@code NightjarClient} in {@code nightjar-client}, or from {@link
 * dev.nightjar.Nightjar}, which needs {@code nightjar-embedded}. No argument or result is null, and all values are
 * immutable.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar;
