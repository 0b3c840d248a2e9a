/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A client's copy of its ranges, maintained in one of the two ways that {@code subscription.proto} describes. Not
 * thread-safe.
 */
final class ClientCopy {
    /** How a client treats a snapshot. In both modes it stages the parts of a transaction. */
    enum Mode {
        /** Stages it until the synced marker, and drops it if the stream fails. */
        STAGING,
        /** Clears the copy at the reset, and applies each chunk at once. */
        CLEARING
    }

    private final Mode mode;
    private final SortedMap<ByteString, KeyValue> entries = new TreeMap<>(StoreModel.KEY_ORDER);
    private final List<SubscribeResponse> staged = new ArrayList<>();
    private long resumeAfter;
    private String resumeToken = "";

    ClientCopy(Mode mode) {
        this.mode = mode;
    }

    void accept(SubscribeResponse response) {
        staged.add(response);
        if ((mode == Mode.CLEARING && !response.hasChanges()) || response.getResumeRevision() != 0) {
            staged.forEach(this::apply);
            staged.clear();
        }
    }

    void onStreamEnd() {
        staged.clear();
    }

    private void apply(SubscribeResponse response) {
        if (response.hasReset()) {
            entries.clear();
            resumeAfter = 0;
            resumeToken = "";
        }
        response.getSnapshot().getKvsList().forEach(kv -> entries.put(kv.getKey(), kv));
        for (Event event : response.getChanges().getEventsList()) {
            if (event.getType() == Event.Type.PUT) {
                entries.put(event.getKv().getKey(), event.getKv());
            } else {
                entries.remove(event.getKv().getKey());
            }
        }
        if (response.getResumeRevision() != 0) {
            resumeAfter = response.getResumeRevision();
            resumeToken = response.getResumeToken();
        }
    }

    Collection<KeyValue> entries() {
        return Collections.unmodifiableCollection(entries.values());
    }

    long resumeAfter() {
        return resumeAfter;
    }

    String resumeToken() {
        return resumeToken;
    }

    @Override
    public String toString() {
        return mode + " copy at revision " + resumeAfter;
    }
}
