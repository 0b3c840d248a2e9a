/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.node.membership.MemberStatusCollector;
import dev.nightjar.server.node.membership.MembershipRequests;
import java.util.function.ToLongFunction;

/** What changes the membership and reports on the other members. */
public record ClusterAdmin(
        MembershipRequests membership, MemberStatusCollector statuses, ToLongFunction<MemberId> connectedSinceNanos) {}
