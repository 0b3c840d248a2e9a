/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import dev.nightjar.config.ServerUrl;
import java.util.List;

/**
 * Makes {@code --initial-cluster} the desired membership; see {@link MemberListPolicy}. Requires
 * {@code --initial-cluster-state=auto} and one peer URL for each member.
 *
 * @param formerUrls where the original would run, if this member's data directory were a copy; empty unless the member
 *     has moved or is missing from its own list
 */
public record ManagedMembership(List<ServerUrl> formerUrls) {
    public ManagedMembership {
        formerUrls = List.copyOf(formerUrls);
    }
}
