/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * {@code nightjar ctl}, a command-line client with the commands, flags, output and exit codes of etcdctl. It depends
 * only on the etcd API, not on the server. Start with {@link dev.nightjar.ctl.Ctl}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl;
