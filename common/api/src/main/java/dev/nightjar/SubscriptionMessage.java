/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.List;
import java.util.OptionalLong;

/**
 * One message of a {@linkplain Store#subscribe subscription}. Messages arrive in this order:
 *
 * <pre>Reset, SnapshotChunk*, Synced, (Changes | Bookmark)*</pre>
 *
 * <p>A subscription that resumes starts with a {@link Bookmark} instead of the reset, the snapshot chunks and
 * {@link Synced}. If history that the subscriber needs has been compacted, the sequence starts again with a
 * {@link Reset}, at any point.
 *
 * <p>To expose only consistent states, buffer the messages, and apply the buffer whenever a message has a
 * {@linkplain #resumeRevision resume revision}. {@link LocalCache} does this.
 */
public sealed interface SubscriptionMessage {
    /**
     * Returns the revision at which the subscriber's copy equals the store once this message is applied. Empty within
     * a snapshot or a transaction.
     */
    OptionalLong resumeRevision();

    /**
     * Returns the opaque token with which to {@linkplain Subscription#withResumeToken resume} once this message is
     * applied, or the empty string if it has no resume revision.
     */
    default String resumeToken() {
        return "";
    }

    /**
     * Announces a snapshot, which replaces everything that the subscriber has, including the messages that it has
     * buffered.
     *
     * @param reason for diagnostics; all reasons are handled alike
     */
    record Reset(Reason reason) implements SubscriptionMessage {
        /** Why a snapshot is needed. */
        public enum Reason {
            /** The subscription has no resume token, or its connection failed within a snapshot or a transaction. */
            INITIAL,
            /** History that the subscriber needs has been compacted. */
            COMPACTED,
            /**
             * The token belongs to a different history (for example after a restore), or was issued for other ranges or
             * options.
             */
            DIVERGED
        }

        @Override
        public OptionalLong resumeRevision() {
            return OptionalLong.empty();
        }
    }

    /**
     * A part of the snapshot, of at most 1 MiB unless a single entry is larger. While a pattern finds no keys, an
     * empty chunk takes the place of each bookmark.
     *
     * @param entries in ascending key order across all chunks
     */
    record SnapshotChunk(List<KeyValue> entries) implements SubscriptionMessage {
        /** Copies the list. */
        public SnapshotChunk {
            entries = List.copyOf(entries);
        }

        @Override
        public OptionalLong resumeRevision() {
            return OptionalLong.empty();
        }
    }

    /**
     * Marks the end of the snapshot.
     *
     * @param revision the revision of the snapshot
     * @param resumeToken the token for that revision
     */
    record Synced(long revision, String resumeToken) implements SubscriptionMessage {
        @Override
        public OptionalLong resumeRevision() {
            return OptionalLong.of(revision);
        }
    }

    /**
     * The changes of one or more whole transactions, or a part of one transaction that exceeds 1 MiB.
     *
     * @param events in revision order; those of one transaction have the same revision and distinct keys
     * @param resumeRevision empty if the transaction continues in the next message
     * @param resumeToken the token for that revision, or empty
     */
    record Changes(List<Event> events, OptionalLong resumeRevision, String resumeToken) implements SubscriptionMessage {
        /** Copies the list. */
        public Changes {
            events = List.copyOf(events);
        }
    }

    /**
     * Reports progress without changes.
     *
     * @param revision the ranges have not changed between the previous message and this revision
     * @param resumeToken the token for that revision
     */
    record Bookmark(long revision, String resumeToken) implements SubscriptionMessage {
        @Override
        public OptionalLong resumeRevision() {
            return OptionalLong.of(revision);
        }
    }
}
