/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import java.util.Base64;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The state from which a mirror resumes. Not thread-safe. */
final class MirrorCheckpoint {

    /** Only writes by others between the mirror's own start a new interval. Beyond this, the oldest is forgotten. */
    static final int MAX_OWNED_INTERVALS = 1024;

    private static final int FORMAT = 1;

    private long sourceRevision;
    private @Nullable Marker lastEvent;
    private long destinationRevision;
    private @Nullable Marker lastPut;
    private @Nullable Marker pendingPut;

    /** The destination revisions that the mirror wrote, as closed intervals: first revision to last revision. */
    private final NavigableMap<Long, Long> owned = new TreeMap<>();

    /** Returns the source revision that is being copied, or up to which all changes are applied; 0 for a new mirror. */
    long sourceRevision() {
        return sourceRevision;
    }

    /** Returns an event of the last applied source revision that has any; null if unknown, as during a copy. */
    @Nullable
    Marker lastEvent() {
        return lastEvent;
    }

    /** Returns the destination's revision after the last acknowledged write. */
    long destinationRevision() {
        return destinationRevision;
    }

    /** Returns the last acknowledged put at the destination. */
    @Nullable
    Marker lastPut() {
        return lastPut;
    }

    /** Returns a put, without a revision, of the transaction that was sent but not acknowledged. */
    @Nullable
    Marker pendingPut() {
        return pendingPut;
    }

    /** Returns whether the mirror is known to have written a destination revision. */
    boolean owns(long revision) {
        Map.Entry<Long, Long> interval = owned.floorEntry(revision);
        return interval != null && revision <= interval.getValue();
    }

    void startAt(long revision) {
        sourceRevision = revision;
        lastEvent = null;
    }

    /** Records that all changes up to the revision of {@code event} are applied. */
    void applied(Marker event) {
        lastEvent = event;
        progress(event.revision());
    }

    /** Records that there are no unapplied changes up to {@code revision}. */
    void progress(long revision) {
        sourceRevision = Math.max(sourceRevision, revision);
    }

    /** Records that a transaction is about to be sent, with one of its puts if it has any. */
    void beginWrite(@Nullable Marker put) {
        pendingPut = put;
    }

    /** Records that the destination has applied the transaction of {@link #beginWrite}. */
    void endWrite(long revision, boolean changedKeys) {
        destinationRevision = revision;
        if (pendingPut != null) {
            lastPut = new Marker(pendingPut.key(), revision, pendingPut.valueDigest());
            pendingPut = null;
        }
        if (changedKeys) {
            Map.Entry<Long, Long> last = owned.lastEntry();
            owned.put(last != null && last.getValue() == revision - 1 ? last.getKey() : revision, revision);
            if (owned.size() > MAX_OWNED_INTERVALS) {
                owned.pollFirstEntry();
            }
        }
    }

    /** Forgets the acknowledged writes, because the destination may not be the one that received them. */
    void forgetDestination() {
        destinationRevision = 0;
        lastPut = null;
        owned.clear();
    }

    String toJson() {
        JsonObject json = new JsonObject();
        json.addProperty("format", FORMAT);
        json.addProperty("sourceRevision", sourceRevision);
        json.add("lastEvent", encode(lastEvent));
        json.addProperty("destinationRevision", destinationRevision);
        json.add("lastPut", encode(lastPut));
        json.add("pendingPut", encode(pendingPut));
        JsonObject intervals = new JsonObject();
        owned.forEach((first, last) -> intervals.addProperty(first.toString(), last));
        json.add("ownedRevisions", intervals);
        return json + "\n";
    }

    /**
     * Parses the output of {@link #toJson}.
     *
     * @throws JsonParseException if the text is malformed or has another format version
     */
    static MirrorCheckpoint fromJson(String text) {
        try {
            JsonObject json = JsonParser.parseString(text).getAsJsonObject();
            if (field(json, "format").getAsInt() != FORMAT) {
                throw new JsonParseException("unknown format");
            }
            MirrorCheckpoint checkpoint = new MirrorCheckpoint();
            checkpoint.sourceRevision = field(json, "sourceRevision").getAsLong();
            checkpoint.lastEvent = decode(field(json, "lastEvent"));
            checkpoint.destinationRevision = field(json, "destinationRevision").getAsLong();
            checkpoint.lastPut = decode(field(json, "lastPut"));
            checkpoint.pendingPut = decode(field(json, "pendingPut"));
            field(json, "ownedRevisions")
                    .getAsJsonObject()
                    .asMap()
                    .forEach((first, last) -> checkpoint.owned.put(Long.valueOf(first), last.getAsLong()));
            return checkpoint;
        } catch (IllegalStateException | IllegalArgumentException | UnsupportedOperationException e) {
            throw new JsonParseException(e.getMessage(), e); // a value has the wrong type
        }
    }

    private static JsonElement field(JsonObject json, String name) {
        if (!json.has(name)) {
            throw new JsonParseException("missing " + name);
        }
        return json.get(name);
    }

    private static JsonElement encode(@Nullable Marker marker) {
        if (marker == null) {
            return JsonNull.INSTANCE;
        }
        JsonObject json = new JsonObject();
        json.addProperty("key", Base64.getEncoder().encodeToString(marker.key().toByteArray()));
        json.addProperty("revision", marker.revision());
        json.addProperty("valueDigest", marker.valueDigest());
        return json;
    }

    private static @Nullable Marker decode(JsonElement element) {
        if (element.isJsonNull()) {
            return null;
        }
        JsonObject json = element.getAsJsonObject();
        return new Marker(
                ByteString.copyFrom(
                        Base64.getDecoder().decode(field(json, "key").getAsString())),
                field(json, "revision").getAsLong(),
                field(json, "valueDigest").getAsString());
    }
}
