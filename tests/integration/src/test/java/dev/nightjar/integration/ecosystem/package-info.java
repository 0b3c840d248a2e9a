/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Compatibility tests with unmodified etcd clients (etcdctl, clientv3, jetcd, aetcd, etcd3gw, Patroni and the npm
 * package etcd3). The non-Java programs are in {@code tests/integration/clients} and print {@code ok NAME} or
 * {@code FAIL NAME reason} for each step. Start reading at {@code GoClientTest}.
 */
@NullMarked
package dev.nightjar.integration.ecosystem;

import org.jspecify.annotations.NullMarked;
