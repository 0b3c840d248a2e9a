/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayList;
import java.util.List;

/**
 * Formats watch responses as single lines, so that tests can state their expectations as text.
 *
 * <pre>
 * #0 @1 created                            watch ID 0, header revision 1
 * #0 @2 PUT foo=bar c2 m2 v1               create revision, mod revision, version
 * #0 @3 DELETE foo m3 prev foo=bar c2 m2 v1
 * #-1 @3 created canceled "mvcc: watcher range is empty"
 * #0 @0 canceled compact 4
 * #-1 @9 progress
 * </pre>
 */
public final class WireText {
    private WireText() {}

    public static List<String> of(List<WatchResponse> responses) {
        return responses.stream().map(WireText::of).toList();
    }

    public static String of(WatchResponse response) {
        List<String> parts = new ArrayList<>();
        parts.add("#" + response.getWatchId());
        parts.add("@" + response.getHeader().getRevision());
        if (response.getCreated()) {
            parts.add("created");
        }
        if (response.getCanceled()) {
            parts.add("canceled");
        }
        if (response.getCompactRevision() != 0) {
            parts.add("compact " + response.getCompactRevision());
        }
        if (!response.getCancelReason().isEmpty()) {
            parts.add('"' + response.getCancelReason() + '"');
        }
        if (response.getFragment()) {
            parts.add("fragment");
        }
        if (response.getEventsCount() > 0) {
            parts.add(String.join("; ", events(response)));
        } else if (!response.getCreated() && !response.getCanceled()) {
            parts.add("progress");
        }
        return String.join(" ", parts);
    }

    /** Formats each event of a response. */
    public static List<String> events(WatchResponse response) {
        return response.getEventsList().stream().map(WireText::of).toList();
    }

    /** Formats each event of several responses, in order. */
    public static List<String> events(List<WatchResponse> responses) {
        return responses.stream().flatMap(response -> events(response).stream()).toList();
    }

    public static String of(Event event) {
        KeyValue kv = event.getKv();
        String description = switch (event.getType()) {
            case PUT -> "PUT " + of(kv);
            case DELETE -> "DELETE " + formatDeleted(kv);
            case UNRECOGNIZED -> "UNRECOGNIZED " + of(kv);
        };
        return event.hasPrevKv() ? description + " prev " + of(event.getPrevKv()) : description;
    }

    /**
     * Formats the key and revision of a delete event. If any other field is set, formats all fields so that the test
     * fails.
     */
    private static String formatDeleted(KeyValue kv) {
        KeyValue expected = KeyValue.newBuilder()
                .setKey(kv.getKey())
                .setModRevision(kv.getModRevision())
                .build();
        return kv.equals(expected) ? text(kv.getKey()) + " m" + kv.getModRevision() : of(kv);
    }

    public static String of(KeyValue kv) {
        String lease = kv.getLease() == 0 ? "" : " lease " + kv.getLease();
        return "%s=%s c%d m%d v%d%s"
                .formatted(
                        text(kv.getKey()),
                        text(kv.getValue()),
                        kv.getCreateRevision(),
                        kv.getModRevision(),
                        kv.getVersion(),
                        lease);
    }

    /** Formats bytes as ASCII with {@code \xHH} escapes. A long value is replaced by its length. */
    public static String text(ByteString bytes) {
        if (bytes.size() > 200) {
            return "<" + bytes.size() + " bytes>";
        }
        StringBuilder text = new StringBuilder();
        for (byte b : bytes) {
            if (b >= ' ' && b < 127 && b != '\\') {
                text.append((char) b);
            } else {
                text.append("\\x%02x".formatted(b));
            }
        }
        return text.toString();
    }
}
