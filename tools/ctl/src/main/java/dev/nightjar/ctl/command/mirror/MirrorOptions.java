/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import com.google.protobuf.ByteString;

/**
 * What to mirror, and how.
 *
 * @param startRevision first source revision to apply, without an initial copy; 0 to start with a copy
 * @param maxTxnOps maximum number of operations in a destination transaction
 * @param prune whether a copy also deletes destination keys that the mirror did not write
 */
record MirrorOptions(
        ByteString sourcePrefix, ByteString destinationPrefix, long startRevision, int maxTxnOps, boolean prune) {

    private static final int NAME_DIGEST_LENGTH = 16;

    boolean copies() {
        return startRevision == 0;
    }

    boolean prefixesOverlap() {
        return sourcePrefix.startsWith(destinationPrefix) || destinationPrefix.startsWith(sourcePrefix);
    }

    /** Maps a source key, preserving the order of keys. The result is empty for a key that equals a removed prefix. */
    ByteString destinationKey(ByteString sourceKey) {
        return destinationPrefix.concat(sourceKey.substring(sourcePrefix.size()));
    }

    /** Returns a file name that identifies the two clusters and the mirrored data, but not the endpoints. */
    String checkpointName(long sourceClusterId, long destinationClusterId) {
        String data = Marker.digest(sourcePrefix) + Marker.digest(destinationPrefix) + startRevision;
        return "%016x-%016x-%s.json"
                .formatted(
                        sourceClusterId,
                        destinationClusterId,
                        Marker.digest(ByteString.copyFromUtf8(data)).substring(0, NAME_DIGEST_LENGTH));
    }
}
