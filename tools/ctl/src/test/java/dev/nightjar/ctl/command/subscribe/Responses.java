/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import dev.nightjar.cli.text.RawText;
import dev.nightjar.proto.v1.Changes;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Builds the responses of a subscription. Strings are {@link RawText}. */
final class Responses {
    private Responses() {}

    static SubscribeResponse reset() {
        return SubscribeResponse.newBuilder()
                .setReset(Reset.newBuilder().setReason(Reset.Reason.COMPACTED))
                .build();
    }

    static SubscribeResponse snapshot(Map<String, String> entries) {
        SubscribeResponse.Builder response = SubscribeResponse.newBuilder();
        new TreeMap<>(entries)
                .forEach((key, value) ->
                        response.getSnapshotBuilder().addKvs(put(1, key, value).getKv()));
        return response.build();
    }

    static SubscribeResponse synced(long revision) {
        SubscribeResponse.Builder response = at(revision);
        response.getSyncedBuilder();
        return response.build();
    }

    /** @param revision 0 if the transaction continues */
    static SubscribeResponse changes(long revision, Event... events) {
        return at(revision)
                .setChanges(Changes.newBuilder().addAllEvents(List.of(events)))
                .build();
    }

    static Event put(long revision, String key, String value) {
        return Event.newBuilder()
                .setKv(KeyValue.newBuilder()
                        .setKey(RawText.bytes(key))
                        .setValue(RawText.bytes(value))
                        .setModRevision(revision))
                .build();
    }

    static Event delete(long revision, String key) {
        return put(revision, key, "").toBuilder().setType(Event.Type.DELETE).build();
    }

    private static SubscribeResponse.Builder at(long revision) {
        return SubscribeResponse.newBuilder()
                .setResumeRevision(revision)
                .setResumeToken(revision == 0 ? "" : "t" + revision);
    }
}
