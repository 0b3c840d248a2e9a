/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;

/** The replicated state of a {@link FakeCluster}: every put so far. */
final class FakeHistory {
    final List<KeyValue> puts = new ArrayList<>();
    long revision = 1;
    long compactedRevision;
    long term = 1;

    /** Writes keys in one transaction. */
    void put(ByteString value, String... keys) {
        revision++;
        for (String key : keys) {
            puts.add(KeyValue.newBuilder()
                    .setKey(ByteString.copyFromUtf8(key))
                    .setValue(value)
                    .setModRevision(revision)
                    .build());
        }
    }

    void put(String key) {
        put(ByteString.EMPTY, key);
    }

    List<String> keys() {
        return puts.stream().map(put -> put.getKey().toStringUtf8()).toList();
    }

    /** Returns the puts between two revisions, inclusive. */
    List<KeyValue> between(ByteString prefix, long first, long last) {
        return puts.stream()
                .filter(put -> put.getModRevision() >= first && put.getModRevision() <= last)
                .filter(put -> put.getKey().startsWith(prefix))
                .toList();
    }

    /** Reads one key. */
    RangeResponse.Builder read(RangeRequest request) {
        long last = request.getRevision() == 0 ? revision : request.getRevision();
        if (last < compactedRevision || last > revision) {
            throw Status.OUT_OF_RANGE
                    .withDescription(last > revision ? Errors.FUTURE_REVISION : Errors.COMPACTED)
                    .asRuntimeException();
        }
        return RangeResponse.newBuilder()
                .addAllKvs(between(request.getKey(), 0, last).reversed().stream()
                        .filter(put -> put.getKey().equals(request.getKey()))
                        .limit(1)
                        .toList());
    }
}
