/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** {@code make-mirror} between etcd and Nightjar, and the documented live migration. */
@NullMarked
package dev.nightjar.integration.mirror;

import org.jspecify.annotations.NullMarked;
