/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.consensus.MemberId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;

/**
 * Notifies followers when the commit index advances. JRaft sends it only with the next entries or heartbeat, which
 * would delay writes and watch events on followers. Thread-safe.
 *
 * <p>A notification is an AppendEntries request without entries, on the same ordered channel as the entries. A follower
 * that has acknowledged an entry of the leader's term has no conflicting entries left, so its notifications may cover
 * entries still in flight: a distant follower need not wait for its own acknowledgement to reach the leader. For other
 * followers, they cover only acknowledged entries.
 */
final class CommitNotifier {
    /**
     * A follower without traffic for this many commits is forgotten, so that removed members do not slow down commits.
     */
    static final int MAX_IDLE_COMMITS = 10_000;

    private final BiConsumer<MemberId, AppendEntriesRequest> sender;
    private final Map<MemberId, Follower> followers = new ConcurrentHashMap<>();
    private final AtomicReference<Committed> committed = new AtomicReference<>(new Committed(0, 0));

    /** The commit index of the leader of {@code term}. */
    private record Committed(long term, long index) {}

    /** @param sender sends a notification to a follower; delivery is best-effort */
    CommitNotifier(BiConsumer<MemberId, AppendEntriesRequest> sender) {
        this.sender = sender;
    }

    /** Called after entries have been sent to a follower. */
    void onSent(MemberId follower, AppendEntriesRequest entries) {
        followers.computeIfAbsent(follower, Follower::new).onSent(entries);
    }

    /** Called after JRaft has processed the response to a request with entries, or its failure. */
    void onResponse(MemberId follower, AppendEntriesRequest entries, boolean accepted) {
        followers.computeIfAbsent(follower, Follower::new).onResponse(entries, accepted);
    }

    /** Called when the leader of {@code term} has committed the entries up to {@code index}. */
    void onCommit(long term, long index) {
        committed.updateAndGet(known -> known.term > term || known.index > index ? known : new Committed(term, index));
        followers.values().forEach(Follower::onCommit);
    }

    private static EntryMeta lastOf(AppendEntriesRequest entries) {
        return entries.getEntries(entries.getEntriesCount() - 1);
    }

    /** The notification state of one follower. */
    private final class Follower {
        private final MemberId id;

        /** The template for notifications. Its previous log index is the highest index that they may commit. */
        @GuardedBy("this")
        private AppendEntriesRequest template = AppendEntriesRequest.getDefaultInstance();

        /** Whether the last response acknowledged an entry of the term of {@link #template}. */
        @GuardedBy("this")
        private boolean matched;

        private final AtomicInteger idleCommits = new AtomicInteger();

        Follower(MemberId id) {
            this.id = id;
        }

        void onCommit() {
            maybeNotify();
            if (idleCommits.incrementAndGet() > MAX_IDLE_COMMITS) {
                followers.remove(id, this);
            }
        }

        void onSent(AppendEntriesRequest entries) {
            idleCommits.set(0);
            synchronized (this) {
                matched &= entries.getTerm() == template.getTerm();
                if (matched) {
                    extendTo(entries);
                }
            }
            maybeNotify(); // the commit index may have advanced since JRaft built the request
        }

        void onResponse(AppendEntriesRequest entries, boolean accepted) {
            idleCommits.set(0);
            synchronized (this) {
                matched = accepted && lastOf(entries).getTerm() == entries.getTerm();
                if (accepted) {
                    extendTo(entries);
                } else {
                    template = AppendEntriesRequest.getDefaultInstance();
                }
            }
            maybeNotify();
        }

        @GuardedBy("this")
        private void extendTo(AppendEntriesRequest entries) {
            long last = entries.getPrevLogIndex() + entries.getEntriesCount();
            boolean sameTerm = entries.getTerm() == template.getTerm();
            if (sameTerm && last <= template.getPrevLogIndex()) {
                return;
            }
            long notified =
                    Math.max(sameTerm ? template.getCommittedIndex() : 0, Math.min(entries.getCommittedIndex(), last));
            template = entries.toBuilder()
                    .clearEntries()
                    .clearData()
                    .setPrevLogIndex(last)
                    .setPrevLogTerm(lastOf(entries).getTerm())
                    .setCommittedIndex(notified)
                    .build();
        }

        void maybeNotify() {
            AppendEntriesRequest notification;
            synchronized (this) {
                Committed latest = committed.get();
                long index = Math.min(latest.index, template.getPrevLogIndex());
                if (latest.term != template.getTerm() || index <= template.getCommittedIndex()) {
                    return;
                }
                template = template.toBuilder().setCommittedIndex(index).build();
                notification = template;
            }
            sender.accept(id, notification);
        }
    }
}
