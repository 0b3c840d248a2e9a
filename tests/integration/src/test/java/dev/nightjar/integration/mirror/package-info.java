/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The documented live migration with {@code etcdctl make-mirror}. */
@NullMarked
package dev.nightjar.integration.mirror;

import org.jspecify.annotations.NullMarked;
