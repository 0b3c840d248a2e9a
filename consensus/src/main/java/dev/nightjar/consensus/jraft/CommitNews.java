/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import dev.nightjar.consensus.MemberId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/**
 * Notifies followers of the commit index. JRaft sends it only with the next entries or heartbeat, and a write or a
 * watcher on a follower would wait for those. Thread-safe.
 *
 * <p>A notification is an AppendEntries request without entries, on the same ordered lane as the entries. A follower
 * that has acknowledged an entry of the leader's term has no conflicting entries left, so its notifications may cover
 * entries still in flight: a distant follower need not wait for its own acknowledgement to reach the leader. For other
 * followers they cover only acknowledged entries.
 */
final class CommitNews {
    private final BiConsumer<MemberId, AppendEntriesRequest> sender;
    private final Runnable heartbeats;
    private final Map<MemberId, Follower> followers = new ConcurrentHashMap<>();
    private volatile Committed committed = new Committed(0, 0);

    /** The leader of that term says that the commands up to this index are committed. */
    private record Committed(long term, long index) {}

    /**
     * @param sender sends a message to a follower; that a message is lost does no harm
     * @param heartbeats sends some to all followers, for entries that {@link #committed} does not tell of
     */
    CommitNews(BiConsumer<MemberId, AppendEntriesRequest> sender, Runnable heartbeats) {
        this.sender = sender;
        this.heartbeats = heartbeats;
    }

    /** Entries are sent to a follower. */
    void sent(MemberId follower, AppendEntriesRequest entries) {
        followers.computeIfAbsent(follower, Follower::new).sent(entries);
    }

    /** Whether a follower keeps up: no more than one request with entries is under way to it. */
    boolean keepsUp(MemberId follower) {
        Follower known = followers.get(follower);
        return known != null && known.keepsUp();
    }

    /** The engine has dealt with a follower's answer to entries; or, if {@code taken} is false, with its absence. */
    void answered(MemberId follower, AppendEntriesRequest entries, boolean taken) {
        followers.computeIfAbsent(follower, Follower::new).answered(entries, taken);
        if (taken && lastOf(entries).getType() != EntryType.ENTRY_TYPE_DATA) {
            heartbeats.run();
        }
    }

    /** This member leads in a term, and all commands up to an index are committed. On the apply thread. */
    void committed(long term, long index) {
        committed = new Committed(term, index);
        followers.values().forEach(Follower::tell);
    }

    private static EntryMeta lastOf(AppendEntriesRequest entries) {
        return entries.getEntries(entries.getEntriesCount() - 1);
    }

    /** What one follower has and knows. */
    private final class Follower {
        private final MemberId id;

        /** Requests; guarded by this, as is the rest. */
        private int underWay;

        /** The last notification or the template for the next; it ends at the last entry that it may cover. */
        private AppendEntriesRequest end = AppendEntriesRequest.getDefaultInstance();

        /** Whether the last response acknowledged an entry of the term of {@link #end}. */
        private boolean matched;

        Follower(MemberId id) {
            this.id = id;
        }

        void sent(AppendEntriesRequest entries) {
            synchronized (this) {
                underWay++;
                matched &= entries.getTerm() == end.getTerm();
                if (matched) {
                    extendTo(entries);
                }
            }
            tell(); // the commit index may have advanced since JRaft built the request
        }

        synchronized boolean keepsUp() {
            return underWay <= 1;
        }

        void answered(AppendEntriesRequest entries, boolean taken) {
            synchronized (this) {
                underWay--;
                matched = taken && lastOf(entries).getTerm() == entries.getTerm();
                if (taken) {
                    extendTo(entries);
                } else {
                    end = AppendEntriesRequest.getDefaultInstance();
                }
            }
            tell();
        }

        private void extendTo(AppendEntriesRequest entries) {
            long last = entries.getPrevLogIndex() + entries.getEntriesCount();
            boolean sameTerm = entries.getTerm() == end.getTerm();
            if (sameTerm && last <= end.getPrevLogIndex()) {
                return;
            }
            long notified =
                    Math.max(sameTerm ? end.getCommittedIndex() : 0, Math.min(entries.getCommittedIndex(), last));
            end = entries.toBuilder()
                    .clearEntries()
                    .clearData()
                    .setPrevLogIndex(last)
                    .setPrevLogTerm(lastOf(entries).getTerm())
                    .setCommittedIndex(notified)
                    .build();
        }

        void tell() {
            AppendEntriesRequest news;
            synchronized (this) {
                Committed latest = committed;
                long index = Math.min(latest.index, end.getPrevLogIndex());
                if (latest.term != end.getTerm() || index <= end.getCommittedIndex()) {
                    return;
                }
                end = end.toBuilder().setCommittedIndex(index).build();
                news = end;
            }
            sender.accept(id, news);
        }
    }
}
