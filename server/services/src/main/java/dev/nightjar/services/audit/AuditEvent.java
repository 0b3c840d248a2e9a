/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import dev.nightjar.services.logging.JsonValues;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * One line of the audit log. Texts are truncated on construction, so a queued event has a bounded size.
 *
 * @param action the name of the RPC, such as {@code UserAdd}
 * @param target what the action applies to; see {@link AuditPolicy#target}
 * @param error empty if the action succeeded
 */
public record AuditEvent(String action, Origin origin, Map<String, String> target, Outcome outcome, String error) {
    static final int MAX_TEXT_LENGTH = 256;

    /** JSON allows these characters unescaped, but terminals and line splitters interpret them. */
    private static final Pattern UNSAFE = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}&&[^\\x{10000}-\\x{10ffff}]]");

    /** The {@code result} field. */
    public enum Outcome {
        OK,
        DENIED,
        FAILED,
        /** The action may have taken effect, or may still do so. */
        UNKNOWN
    }

    /**
     * Who requested an action. Unknown parts are empty.
     *
     * @param commonName the name in the client's certificate
     */
    public record Origin(String user, String commonName, String address, String transport) {
        /** The member itself. */
        static final Origin SERVER = new Origin("", "", "", "internal");

        public Origin {
            user = truncate(user);
            commonName = truncate(commonName);
        }
    }

    public AuditEvent {
        target = truncate(target);
        error = truncate(error);
    }

    /** Returns whether a caller without any permission can cause this event at will. */
    boolean isRateLimited() {
        return outcome == Outcome.DENIED || (action.equals(AuditPolicy.LOGIN) && outcome != Outcome.OK);
    }

    /** Returns the fields that follow the time. */
    Map<String, Object> fields() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("action", action);
        fields.put("user", origin.user);
        if (!origin.commonName.isEmpty()) {
            fields.put("common-name", origin.commonName);
        }
        fields.put("address", origin.address);
        fields.put("transport", origin.transport);
        if (!target.isEmpty()) {
            fields.put("target", target);
        }
        fields.put("result", outcome.name().toLowerCase(Locale.ROOT));
        if (!error.isEmpty()) {
            fields.put("error", error);
        }
        return fields;
    }

    /** Encodes fields as one line of JSON. */
    static byte[] encode(Instant time, Map<String, Object> fields) {
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("ts", String.format(Locale.ROOT, "%1$tFT%1$tT.%1$tLZ", time.atOffset(ZoneOffset.UTC)));
        line.putAll(fields);
        StringBuilder json = new StringBuilder();
        JsonValues.appendValue(json, line);
        String escaped = UNSAFE.matcher(json)
                .replaceAll(c -> "\\\\u" + HexFormat.of().toHexDigits(c.group().charAt(0)));
        return (escaped + "\n").getBytes(StandardCharsets.UTF_8);
    }

    /** Returns a sorted copy with truncated values. */
    static Map<String, String> truncate(Map<String, String> texts) {
        Map<String, String> truncated = new TreeMap<>(texts);
        truncated.replaceAll((_, value) -> truncate(value));
        return truncated;
    }

    private static String truncate(String text) {
        return text.length() <= MAX_TEXT_LENGTH ? text : text.substring(0, MAX_TEXT_LENGTH) + "...";
    }
}
