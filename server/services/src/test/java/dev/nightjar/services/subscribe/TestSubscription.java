/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** The client of a subscription. The server can send only about 32 KiB more than the test has read. */
final class TestSubscription {
    static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(2);

    final InProcessResponses responses;

    TestSubscription(InProcessResponses responses) {
        this.responses = responses;
    }

    SubscribeResponse next() throws Exception {
        byte[] message = responses.take(TIMEOUT_NANOS);
        assertThat(message).as("the stream ended with %s", responses.status()).isNotNull();
        return SubscribeResponse.parseFrom(message);
    }

    /** Reads up to and including the first response that matches. */
    List<SubscribeResponse> readUntil(Predicate<SubscribeResponse> last) throws Exception {
        List<SubscribeResponse> read = new ArrayList<>();
        do {
            read.add(next());
        } while (!last.test(read.getLast()));
        return read;
    }

    List<SubscribeResponse> readTo(long revision) throws Exception {
        return readUntil(response -> response.getResumeRevision() >= revision);
    }

    /** Skips the snapshot. */
    TestSubscription synced() throws Exception {
        readUntil(SubscribeResponse::hasSynced);
        return this;
    }

    /** Reads until the stream ends. */
    List<SubscribeResponse> readAll() throws Exception {
        List<SubscribeResponse> read = new ArrayList<>();
        for (byte[] message = responses.take(TIMEOUT_NANOS); message != null; message = responses.take(TIMEOUT_NANOS)) {
            read.add(SubscribeResponse.parseFrom(message));
        }
        return read;
    }

    /** Waits for the end of a stream that must have no further responses. */
    Status end() throws Exception {
        assertThat(readAll()).isEmpty();
        return Objects.requireNonNull(responses.status());
    }

    static List<Event> events(List<SubscribeResponse> responses) {
        return responses.stream()
                .flatMap(response -> response.getChanges().getEventsList().stream())
                .toList();
    }

    static List<KeyValue> entries(List<SubscribeResponse> responses) {
        return responses.stream()
                .flatMap(response -> response.getSnapshot().getKvsList().stream())
                .toList();
    }

    /** Describes each response as its kind, content and resume revision, such as {@code changes a=1 -b @7}. */
    static List<String> describe(List<SubscribeResponse> responses) {
        return responses.stream().map(TestSubscription::describe).toList();
    }

    static String describe(SubscribeResponse response) {
        StringJoiner text =
                new StringJoiner(" ").add(response.getKindCase().name().toLowerCase(Locale.ROOT));
        if (response.hasReset()) {
            text.add(response.getReset().getReason().name());
        }
        response.getSnapshot().getKvsList().forEach(kv -> text.add(describe(kv)));
        for (Event event : response.getChanges().getEventsList()) {
            String change = event.getType() == Event.Type.DELETE
                    ? "-" + event.getKv().getKey().toStringUtf8()
                    : describe(event.getKv());
            text.add(event.hasPrevKv() ? change + "(" + describe(event.getPrevKv()) + ")" : change);
        }
        return response.getResumeRevision() == 0 ? text.toString() : text + " @" + response.getResumeRevision();
    }

    private static String describe(KeyValue kv) {
        return kv.getKey().toStringUtf8() + "=" + kv.getValue().toStringUtf8();
    }
}
