/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** {@code ctl diff}, {@code revert}, {@code export}, {@code import} and {@code usage}, against etcd and Nightjar. */
@NullMarked
package dev.nightjar.integration.history;

import org.jspecify.annotations.NullMarked;
