/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The peer handshake, which keeps a member with lost or foreign data out of the cluster. Start at
 * {@link dev.nightjar.bootstrap.handshake.IdentityCheck}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bootstrap.handshake;
