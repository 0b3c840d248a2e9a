/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Loads keys and verifies certificates by the rules of Go, so that files that work with etcd work unchanged. Every TLS
 * connection of the server and of the command-line client uses {@link dev.nightjar.base.tls.KeyMaterial} and
 * {@link dev.nightjar.base.tls.ChainTrustManager}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.base.tls;
