/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * One change in the history of a cluster. A cluster keeps its ID if it is wiped or restored with the same flags, so the
 * mirror recognizes a history by looking up a change that it has seen.
 *
 * @param valueDigest hexadecimal SHA-256 of the value; empty for a deletion
 */
record Marker(ByteString key, long revision, String valueDigest) {

    /** The result of looking up a marker. */
    enum Lookup {
        FOUND,
        /** The cluster has a different history. */
        MISSING,
        /** Compaction has removed the evidence. */
        UNKNOWN
    }

    static Marker of(Event event) {
        KeyValue kv = event.getKv();
        return new Marker(
                kv.getKey(),
                kv.getModRevision(),
                event.getType() == Event.EventType.DELETE ? "" : digest(kv.getValue()));
    }

    static String digest(ByteString bytes) {
        try {
            MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
            bytes.asReadOnlyByteBufferList().forEach(sha256::update);
            return HexFormat.of().formatHex(sha256.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    /** Looks for this change in a cluster that has reached its revision. */
    Lookup lookUp(ClusterClient cluster) {
        try {
            boolean found = valueDigest.isEmpty()
                    ? cluster.get(key, revision).isEmpty()
                            && cluster.get(key, revision - 1).isPresent()
                    : cluster.get(key, revision).filter(this::matches).isPresent();
            return found ? Lookup.FOUND : Lookup.MISSING;
        } catch (ClusterException e) {
            if (e.kind() != ClusterException.Kind.COMPACTED) {
                throw e;
            }
            // Unless the key has changed since, its current state must be the result of this change.
            return cluster.get(key, 0)
                    .filter(kv -> kv.getModRevision() <= revision)
                    .map(kv -> matches(kv) ? Lookup.FOUND : Lookup.MISSING)
                    .orElse(Lookup.UNKNOWN);
        }
    }

    private boolean matches(KeyValue kv) {
        return kv.getModRevision() == revision && hasValueOf(kv);
    }

    boolean hasValueOf(KeyValue kv) {
        return digest(kv.getValue()).equals(valueDigest);
    }
}
