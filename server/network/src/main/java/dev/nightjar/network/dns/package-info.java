/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Name lookups that {@link java.net.InetAddress} and gRPC do not offer: SRV records, all names of an address, and
 * channels to hosts whose names have an underscore.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.network.dns;
