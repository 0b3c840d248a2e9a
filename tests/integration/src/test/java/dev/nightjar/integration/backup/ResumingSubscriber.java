/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A copy of all keys that resumes its subscription with its last token. */
final class ResumingSubscriber {
    private final Map<ByteString, KeyValue> keys = new HashMap<>();
    private String token = "";
    private Iterator<SubscribeResponse> responses = Collections.emptyIterator();

    /** Opens a stream, which ends with its client. */
    void resume(ApiClient api) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder().setResumeToken(token);
        request.addRangesBuilder().setKey(ApiClient.ZERO).setRangeEnd(ApiClient.ZERO);
        responses = SubscriptionGrpc.newBlockingStub(api.channel())
                .withDeadlineAfter(2 * ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .subscribe(request.build());
    }

    /** Reads up to a new state that a put has reached, and checks the copy at each token. */
    void catchUp(SequenceState state) throws InvalidProtocolBufferException {
        long revision = 0;
        while (revision != state.revision) {
            SubscribeResponse response = responses.next();
            if (response.hasReset()) {
                keys.clear();
            }
            for (var kv : response.getSnapshot().getKvsList()) {
                keys.put(kv.getKey(), KeyValue.parseFrom(kv.toByteString()));
            }
            for (var change : response.getChanges().getEventsList()) {
                Event event = Event.parseFrom(change.toByteString());
                keys.compute(
                        event.getKv().getKey(),
                        (_, _) -> event.getType() == Event.EventType.PUT ? event.getKv() : null);
            }
            revision = response.getResumeRevision();
            if (revision != 0) {
                token = response.getResumeToken();
                assertThat(keys).as("the subscriber at revision %d", revision).isEqualTo(state.keysAt(revision));
            }
        }
    }
}
