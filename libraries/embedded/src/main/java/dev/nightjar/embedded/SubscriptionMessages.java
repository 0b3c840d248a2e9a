/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Reset.Reason;
import dev.nightjar.api.v1.Reset;
import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.api.v1.SubscribeResponse;
import java.util.Optional;
import java.util.OptionalLong;

/** Converts between the types of the public API and the messages of the Subscribe RPC. Stateless. */
final class SubscriptionMessages {
    private SubscriptionMessages() {}

    static SubscribeRequest request(Subscription subscription) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder()
                .setKeysOnly(subscription.keysOnly())
                .setPrevKv(subscription.previous())
                .setResumeToken(subscription.resumeToken())
                .setBookmarkIntervalMs(subscription.bookmarkInterval().toMillis());
        for (KeyRange range : subscription.ranges()) {
            request.addRangesBuilder().setKey(Messages.wrap(range.key())).setRangeEnd(Messages.wrap(range.end()));
        }
        return request.build();
    }

    static SubscriptionMessage decode(byte[] message) {
        SubscribeResponse response = Rpc.parse(SubscribeResponse.parser(), message);
        long revision = response.getResumeRevision();
        String token = response.getResumeToken();
        return switch (response.getKindCase()) {
            case RESET -> new SubscriptionMessage.Reset(reason(response.getReset()));
            case SNAPSHOT ->
                new SubscriptionMessage.SnapshotChunk(response.getSnapshot().getKvsList().stream()
                        .map(SubscriptionMessages::entry)
                        .toList());
            case SYNCED -> new SubscriptionMessage.Synced(revision, token);
            case CHANGES ->
                new SubscriptionMessage.Changes(
                        response.getChanges().getEventsList().stream()
                                .map(SubscriptionMessages::event)
                                .toList(),
                        revision == 0 ? OptionalLong.empty() : OptionalLong.of(revision),
                        token);
            case BOOKMARK -> new SubscriptionMessage.Bookmark(revision, token);
            case KIND_NOT_SET -> throw new NightjarException("the server sent a response of an unknown kind", null);
        };
    }

    private static Reason reason(Reset reset) {
        return switch (reset.getReason()) {
            case INITIAL -> Reason.INITIAL;
            case COMPACTED -> Reason.COMPACTED;
            case DIVERGED -> Reason.DIVERGED;
            case REASON_UNSPECIFIED, UNRECOGNIZED ->
                throw new NightjarException("the server sent a reset with an unknown reason", null);
        };
    }

    private static Event event(dev.nightjar.api.v1.Event event) {
        return new Event(
                event.getType() == dev.nightjar.api.v1.Event.Type.PUT ? Event.Type.PUT : Event.Type.DELETE,
                entry(event.getKv()),
                event.hasPrevKv() ? Optional.of(entry(event.getPrevKv())) : Optional.empty());
    }

    private static KeyValue entry(dev.nightjar.api.v1.KeyValue entry) {
        return new KeyValue(
                Messages.bytes(entry.getKey()),
                Messages.bytes(entry.getValue()),
                entry.getCreateRevision(),
                entry.getModRevision(),
                entry.getVersion(),
                entry.getLease());
    }
}
