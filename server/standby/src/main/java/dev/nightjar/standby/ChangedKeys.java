/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import static dev.nightjar.standby.policy.OperationResult.ChangedKeys.TOO_MUCH_DATA;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.standby.SourceMember.Responses;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.stream.Collectors;

/** Names the first keys that the source has changed after a promotion. Stateless. */
final class ChangedKeys {

    private static final int MAX_KEYS = 10;
    private static final int MAX_KEY_BYTES = 200;

    private ChangedKeys() {}

    /** @param mayScan whether to look for the keys that still exist if the source has compacted the revisions */
    static String read(SourceMember member, long after, long last, boolean mayScan) throws IOException {
        Set<ByteString> keys = new LinkedHashSet<>();
        long[] revision = {after};
        if (member.compactedRevision(after + 1) == after + 1) {
            try (Responses watch = member.watchFrom(after + 1)) {
                while (revision[0] < last && keys.size() <= MAX_KEYS) {
                    EtcdWatch.forEachEvent(watch.take(SourceMember.TIMEOUT), event -> {
                        revision[0] = event.getKv().getModRevision();
                        if (keys.size() <= MAX_KEYS) {
                            keys.add(event.getKv().getKey());
                        }
                    });
                }
            } catch (RpcException e) {
                if (Errors.isResponseTooLarge(e.status())) {
                    return TOO_MUCH_DATA;
                }
                throw e;
            }
        } else if (mayScan) {
            var range = RangeRequest.newBuilder()
                    .setKey(SourceMember.ZERO)
                    .setRangeEnd(SourceMember.ZERO)
                    .setMinModRevision(after + 1)
                    .setKeysOnly(true)
                    .setLimit(MAX_KEYS + 1);
            member.call(KVGrpc.getRangeMethod(), range.build()).getKvsList().forEach(kv -> keys.add(kv.getKey()));
        }
        return keys.isEmpty()
                ? "keys that the source has compacted since"
                : keys.stream()
                        .limit(MAX_KEYS)
                        .map(ChangedKeys::quote)
                        .collect(Collectors.joining(", ", "", keys.size() > MAX_KEYS ? " and more" : ""));
    }

    /** Returns the beginning of a key in quotes, without control characters. */
    static String quote(ByteString key) {
        String text = key.substring(0, Math.min(key.size(), MAX_KEY_BYTES)).toStringUtf8();
        return '"' + text.replaceAll("\\p{Cc}", "?") + '"';
    }
}
