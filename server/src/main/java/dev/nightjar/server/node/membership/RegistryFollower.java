/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.membership;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.MemberRemovedException;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Logs changes of the registry with etcd's messages, and stops this member once it is removed. Owned by the ticker.
 */
public final class RegistryFollower {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryFollower.class);

    /** How long a member that was removed goes on: whoever asked it for that gets an answer. */
    private static final long LEAVE_MILLIS = 1000;

    private final Identity self;
    private final MemberRegistry registry;
    private final ScheduledExecutorService ticker;
    private final BooleanSupplier needed;
    private final BooleanSupplier expelled;
    private final Consumer<Throwable> end;
    private List<Member> known;
    private boolean leaving;

    /**
     * @param needed whether this member leads or has a vote, as far as the log knows: a leader of an older version
     *     records a removal before it changes the Raft configuration
     * @param expelled whether others say that this member was removed, which it may have missed
     * @param end is given the reason when this member has to end
     */
    public RegistryFollower(
            Identity self,
            MemberRegistry registry,
            ScheduledExecutorService ticker,
            BooleanSupplier needed,
            BooleanSupplier expelled,
            Consumer<Throwable> end) {
        this.self = self;
        this.registry = registry;
        this.ticker = ticker;
        this.needed = needed;
        this.expelled = expelled;
        this.end = end;
        this.known = registry.all();
    }

    /** Sees what is new. To be called again and again. */
    public void look() {
        List<Member> now = registry.all();
        if (!now.equals(known)) {
            tell(known, now);
            known = now;
        }
        boolean removed = registry.removed().containsKey(self.memberId().value()) && !needed.getAsBoolean();
        if (!leaving && (removed || expelled.getAsBoolean())) {
            leaving = true;
            var _ = ticker.schedule(
                    () -> end.accept(new MemberRemovedException()), LEAVE_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void tell(List<Member> before, List<Member> now) {
        for (Member member : now) {
            Member old = find(before, member.getID());
            if (old == null) {
                line("added-peer-id", member)
                        .addKeyValue("added-peer-peer-urls", member.getPeerURLsList())
                        .addKeyValue("added-peer-is-learner", member.getIsLearner())
                        .log("added member");
            } else if (old.getIsLearner() && !member.getIsLearner()) {
                line("promoted-member-id", member).log("promote member");
            } else if (!old.getPeerURLsList().equals(member.getPeerURLsList())) {
                line("updated-remote-peer-id", member)
                        .addKeyValue("updated-remote-peer-urls", member.getPeerURLsList())
                        .addKeyValue("updated-remote-peer-is-learner", member.getIsLearner())
                        .log("updated member");
            }
        }
        for (Member old : before) {
            if (find(now, old.getID()) == null) {
                line("removed-remote-peer-id", old)
                        .addKeyValue("removed-remote-peer-urls", old.getPeerURLsList())
                        .addKeyValue("removed-remote-peer-is-learner", old.getIsLearner())
                        .log("removed member");
            }
        }
    }

    private LoggingEventBuilder line(String idKey, Member member) {
        return LOG.atInfo()
                .addKeyValue("cluster-id", Long.toHexString(self.clusterId()))
                .addKeyValue("local-member-id", self.memberId().toString())
                .addKeyValue(idKey, new MemberId(member.getID()).toString());
    }

    private static @Nullable Member find(List<Member> members, long id) {
        return members.stream()
                .filter(member -> member.getID() == id)
                .findFirst()
                .orElse(null);
    }
}
