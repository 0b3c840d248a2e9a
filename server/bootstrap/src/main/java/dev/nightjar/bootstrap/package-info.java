/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * How a member starts: alone, as part of a new cluster, by joining, from its backup or from etcd's data.
 *
 * <p>Start at {@link dev.nightjar.bootstrap.MemberStart}, which collects the evidence for {@link dev.nightjar.bootstrap.StartPolicy}
 * and prepares the data directory. {@link dev.nightjar.bootstrap.Bootstrapper} determines a new member's identity from static
 * configuration, DNS SRV records or a discovery service. {@link dev.nightjar.bootstrap.HistoryPolicy} decides whether a member
 * that has started may serve.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bootstrap;
