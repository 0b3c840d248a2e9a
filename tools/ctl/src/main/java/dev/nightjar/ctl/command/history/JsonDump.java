/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.MalformedJsonException;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.clientcore.export.ExportReader.Entry;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.CharacterCodingException;
import java.util.Base64;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads the JSON of {@code etcdctl get -w json} or {@code consul kv export}, one entry at a time. Not thread-safe.
 *
 * <pre>
 * etcdctl: {"header": {...}, "kvs": [{"key": BASE64, "value": BASE64, "lease": 7, ...}], "more": true, "count": 2}
 * consul:  [{"key": TEXT, "flags": 0, "value": BASE64}]
 * </pre>
 *
 * <p>Unknown fields are rejected, because the formats are similar but encode keys differently. The position of an entry
 * is its number, since the whole file may be one line. A mistake throws {@link ExportFormatException}.
 */
final class JsonDump {
    /** What the position of an entry counts. */
    static final String UNIT = "entry";

    private static final Set<String> ETCD_FIELDS = Set.of("header", "kvs", "more", "count");
    private static final Set<String> ETCD_ENTRY_FIELDS =
            Set.of("key", "value", "lease", "create_revision", "mod_revision", "version");
    private static final Set<String> CONSUL_ENTRY_FIELDS = Set.of("key", "value", "flags", "namespace", "partition");

    /** JSON needs six bytes for a control character. */
    private static final int MAX_ESCAPE_BYTES = 6;

    /** Allows for metadata, indentation and the buffers of the readers. */
    private static final int SLACK_BYTES = 32 << 10;

    private static final Pattern LOCATION = Pattern.compile(" at line (\\d+) column (\\d+)");

    /**
     * @param leased the number of keys that were left out for their lease
     * @param flagged the number of keys with Consul flags
     * @param partial whether etcd has counted more keys in the range than the file has
     */
    record Summary(long leased, long flagged, boolean partial) {}

    private final JsonReader json;
    private final Consumer<Entry> action;
    private long entryBytes;
    private long entries;
    private long leased;
    private long flagged;
    private boolean hasValues;

    private JsonDump(InputStream in, int maxRequestBytes, Consumer<Entry> action) {
        this.action = action;
        long maxEntryBytes = (long) MAX_ESCAPE_BYTES * maxRequestBytes + SLACK_BYTES;
        InputStream bounded = new FilterInputStream(in) {
            @Override
            public int read(byte[] target, int offset, int length) throws IOException {
                if (entryBytes > maxEntryBytes) {
                    throw error("the entry is too long for the request limit");
                }
                int count = super.read(target, offset, length);
                entryBytes += count;
                return count;
            }
        };
        json = new JsonReader(new InputStreamReader(bounded, UTF_8.newDecoder())); // which skips a byte order mark
        json.setStrictness(Strictness.STRICT);
    }

    /**
     * Passes on the keys without a lease. They may be used only if this method returns normally.
     *
     * @param maxRequestBytes bounds the memory use: an entry that is much larger may be rejected
     */
    static Summary read(InputStream in, int maxRequestBytes, Consumer<Entry> action) throws IOException {
        JsonDump dump = new JsonDump(in, maxRequestBytes, action);
        try {
            return dump.readDocument();
        } catch (CharacterCodingException _) {
            throw dump.error("the text is not in UTF-8 at or after this entry; save it as UTF-8");
        } catch (EOFException _) {
            throw dump.error("the JSON ends too early, so the file may be truncated");
        } catch (MalformedJsonException _) {
            Matcher location = LOCATION.matcher(dump.json.toString());
            throw location.find()
                    ? new ExportFormatException(
                            Long.parseLong(location.group(1)), "the JSON is malformed near column " + location.group(2))
                    : dump.error("the JSON is malformed");
        }
    }

    private Summary readDocument() throws IOException {
        long count = 0;
        if (json.peek() == JsonToken.BEGIN_ARRAY) {
            readEntries(true);
        } else {
            count = readResponse();
        }
        expect(JsonToken.END_DOCUMENT, "the end of the file");
        return new Summary(leased, flagged, count > entries);
    }

    /** Returns the number of keys that the server has counted. */
    private long readResponse() throws IOException {
        long count = 0;
        Set<String> seen = beginObject();
        while (json.hasNext()) {
            switch (nextName(ETCD_FIELDS, seen)) {
                case "kvs" -> readEntries(false);
                case "count" -> count = (long) nextNumber("count");
                case "more" -> {
                    expect(JsonToken.BOOLEAN, "true or false after \"more\"");
                    if (json.nextBoolean()) {
                        throw new ExportFormatException(
                                UNIT,
                                Math.max(1, entries),
                                "the file has \"more\": true, so keys are missing; run get without --limit");
                    }
                }
                default -> json.skipValue();
            }
        }
        json.endObject();
        if (seen.isEmpty()) {
            throw error("the object is empty");
        }
        if (entries > 0 && !hasValues) { // etcdctl omits empty values, so the two cases look the same
            throw new ExportFormatException(
                    UNIT,
                    1,
                    "no key has a value, as after get --keys-only; if all values are empty, use 'nightjar ctl export',"
                            + " or add \"value\": \"\" to one key");
        }
        return count;
    }

    private void readEntries(boolean consul) throws IOException {
        if (skipNull()) {
            return;
        }
        expect(JsonToken.BEGIN_ARRAY, "a list of keys");
        json.beginArray();
        while (json.hasNext()) {
            readEntry(consul);
            entries++;
            entryBytes = 0;
        }
        json.endArray();
    }

    private void readEntry(boolean consul) throws IOException {
        ByteString key = ByteString.EMPTY;
        ByteString value = ByteString.EMPTY;
        boolean hasLease = false;
        Set<String> seen = beginObject();
        while (json.hasNext()) {
            switch (nextName(consul ? CONSUL_ENTRY_FIELDS : ETCD_ENTRY_FIELDS, seen)) {
                case "key" -> key = consul ? ByteString.copyFromUtf8(nextString("key")) : nextBase64("key");
                case "value" -> value = nextBase64("value");
                case "lease" -> hasLease = nextNumber("lease") != 0;
                case "flags" -> flagged += nextNumber("flags") == 0 ? 0 : 1;
                default -> json.skipValue();
            }
        }
        json.endObject();
        if (key.isEmpty()) {
            throw error("the key is missing or empty");
        }
        hasValues |= seen.contains("value");
        if (hasLease) {
            leased++;
        } else {
            action.accept(new Entry(key, value, entries + 1));
        }
    }

    /** Returns a set for the names of the object's fields. */
    private Set<String> beginObject() throws IOException {
        expect(JsonToken.BEGIN_OBJECT, "an object");
        json.beginObject();
        return new HashSet<>();
    }

    private String nextName(Set<String> known, Set<String> seen) throws IOException {
        String name = json.nextName();
        if (!known.contains(name)) {
            throw error("the field " + Quoted.of(name.substring(0, Math.min(name.length(), 40)))
                    + " is not expected here; JSON must come from 'etcdctl get -w json' or 'consul kv export'");
        }
        if (!seen.add(name)) {
            throw error("the field \"" + name + "\" is set twice");
        }
        return name;
    }

    /** Accepts quotes, which protobuf's JSON puts around 64-bit numbers, and the rounding of jq. */
    private double nextNumber(String field) throws IOException {
        try {
            if (json.peek() == JsonToken.NUMBER || json.peek() == JsonToken.STRING) {
                return json.nextDouble();
            }
        } catch (NumberFormatException _) {
            throw error("the text after \"" + field + "\" is not a number");
        }
        throw error("expected a number after \"" + field + "\"");
    }

    private String nextString(String field) throws IOException {
        if (skipNull()) {
            return "";
        }
        expect(JsonToken.STRING, "a string as the " + field);
        return json.nextString();
    }

    /** Like Go, this ignores line breaks and needs the padding, which most text that is not Base64 lacks. */
    private ByteString nextBase64(String field) throws IOException {
        String text = nextString(field).replace("\n", "").replace("\r", "");
        byte[] bytes = text.length() % 4 == 0 ? decode(text) : null;
        if (bytes == null) {
            throw error("the " + field + " is not Base64");
        }
        return ByteString.copyFrom(bytes);
    }

    private static byte @Nullable [] decode(String base64) {
        try {
            return Base64.getDecoder().decode(base64);
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    private boolean skipNull() throws IOException {
        boolean isNull = json.peek() == JsonToken.NULL;
        if (isNull) {
            json.nextNull();
        }
        return isNull;
    }

    private void expect(JsonToken token, String description) throws IOException {
        if (json.peek() != token) {
            throw error("expected " + description);
        }
    }

    private ExportFormatException error(String reason) {
        return new ExportFormatException(UNIT, entries + 1, reason);
    }
}
