/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests every combination of key and range end, both live and replayed from history. */
@OnEveryServer
class WatchRangeTest {
    private static final List<ByteString> KEYS = List.of(
            bytes(0),
            bytes('a'),
            bytes('a', 0xff),
            bytes('b'),
            bytes('f', 'o'),
            bytes('f', 'o', 'o'),
            bytes('f', 'o', 'p'),
            bytes(0xff),
            bytes(0xff, 0xff));

    /** Maps each request to the indexes in {@link #KEYS} of the keys that it matches. */
    private static final Map<WatchCreateRequest.Builder, List<Integer>> CASES = cases();

    @RegisterExtension
    final FreshServer fresh;

    WatchRangeTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static Map<WatchCreateRequest.Builder, List<Integer>> cases() {
        Map<WatchCreateRequest.Builder, List<Integer>> cases = new LinkedHashMap<>();
        cases.put(range(bytes('f', 'o'), bytes()), List.of(4));
        cases.put(range(bytes('n', 'o'), bytes()), List.of());
        cases.put(range(bytes('f', 'o'), bytes('f', 'p')), List.of(4, 5, 6));
        cases.put(range(bytes('a'), bytes('b')), List.of(1, 2));
        cases.put(range(bytes('a', 0), bytes('b', 0)), List.of(2, 3));
        cases.put(range(bytes('f', 'o'), bytes(0)), List.of(4, 5, 6, 7, 8));
        cases.put(range(bytes(0xff), bytes(0)), List.of(7, 8));
        cases.put(range(bytes(0), bytes(0)), List.of(0, 1, 2, 3, 4, 5, 6, 7, 8));
        cases.put(range(bytes(), bytes()), List.of(0));
        cases.put(range(bytes(), bytes(0)), List.of(0, 1, 2, 3, 4, 5, 6, 7, 8));
        cases.put(range(bytes(), bytes('b')), List.of(0, 1, 2));
        return cases;
    }

    private static WatchCreateRequest.Builder range(ByteString key, ByteString end) {
        return WatchCreateRequest.newBuilder().setKey(key).setRangeEnd(end);
    }

    private static ByteString bytes(int... values) {
        byte[] bytes = new byte[values.length];
        for (int i = 0; i < values.length; i++) {
            bytes[i] = (byte) values[i];
        }
        return ByteString.copyFrom(bytes);
    }

    @Test
    void live_events_match_the_range() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            CASES.keySet().forEach(call::createAndAwait);
            putAll();
            assertEventsPerWatch(call);
        }
    }

    @Test
    void replayed_events_match_the_range() {
        putAll();
        try (WatchCall call = WatchCall.open(fresh.api())) {
            CASES.keySet().forEach(rangeCase -> call.create(rangeCase.clone().setStartRevision(1)));
            assertEventsPerWatch(call);
        }
    }

    private void putAll() {
        for (ByteString key : KEYS) {
            fresh.api().put(key, ByteString.EMPTY);
        }
    }

    /**
     * Asserts the keys that each watch received. Waits for an event on a fence key, so that unexpected events have
     * arrived too.
     */
    private void assertEventsPerWatch(WatchCall call) {
        int expected = CASES.values().stream().mapToInt(List::size).sum();
        List<WatchResponse> responses = call.events(expected);
        call.create(WatchCall.key("fence"));
        long fence = fresh.api().put("fence", "");
        responses.addAll(call.until(response ->
                response.getEventsCount() > 0 && response.getEvents(0).getKv().getModRevision() == fence));
        long id = 0;
        for (var rangeCase : CASES.entrySet()) {
            long watchId = id++;
            List<String> actualKeys = responses.stream()
                    .filter(response -> response.getWatchId() == watchId)
                    .flatMap(response -> response.getEventsList().stream())
                    .filter(event -> event.getKv().getModRevision() != fence)
                    .map(event -> WireText.text(event.getKv().getKey()))
                    .toList();
            List<String> expectedKeys = rangeCase.getValue().stream()
                    .map(KEYS::get)
                    .map(WireText::text)
                    .toList();
            assertThat(actualKeys)
                    .as("watch %d: %s", watchId, rangeCase.getKey())
                    .isEqualTo(expectedKeys);
        }
    }
}
