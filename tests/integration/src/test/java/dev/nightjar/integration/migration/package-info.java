/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Moving clients from etcd with {@code etcdctl make-mirror} or an import of its data directory. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.migration;
