/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A cache as etcd's clients keep it: it resumes after its last revision, and reloads if that is compacted. */
final class ResumingWatcher {
    private Map<ByteString, KeyValue> keys = new HashMap<>();
    private long revision = 1;
    private @Nullable WatchCall call;

    long revision() {
        return revision;
    }

    /** Opens a stream, which ends with its client. */
    void resume(ApiClient api) {
        call = WatchCall.open(api);
        call.create(WatchCall.allKeys().setStartRevision(revision + 1));
    }

    void reload(ApiClient api) {
        RangeResponse response = SequenceState.call(() -> SequenceState.readKeys(api));
        keys = new HashMap<>(SequenceState.byKey(response));
        revision = response.getHeader().getRevision();
    }

    /** Reads up to a state that a put has reached, and checks the cache at each revision. */
    void catchUp(ApiClient api, SequenceState state) {
        while (revision != state.revision) {
            WatchResponse response = requireNonNull(call).next();
            if (response.getCompactRevision() != 0) {
                reload(api);
                resume(api);
            }
            for (Event event : response.getEventsList()) {
                KeyValue kv = event.getKv();
                if (kv.getModRevision() != revision) {
                    assertThat(keys)
                            .as("the watcher before revision %d", kv.getModRevision())
                            .isEqualTo(state.keysAt(kv.getModRevision() - 1));
                }
                keys.compute(kv.getKey(), (_, _) -> event.getType() == Event.EventType.PUT ? kv : null);
                revision = kv.getModRevision();
            }
        }
        assertThat(keys).as("the watcher at revision %d", revision).isEqualTo(state.content.keys());
    }
}
