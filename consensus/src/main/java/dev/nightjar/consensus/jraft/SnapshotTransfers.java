/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.consensus.LogObserver.Transfer;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Tells how snapshots arrive: who is asked to load one answers when it is in place. Stateless. */
final class SnapshotTransfers {
    private SnapshotTransfers() {}

    static void watch(Transfer transfer, CompletableFuture<ByteBuffer> answer) {
        var _ = answer.whenComplete((bytes, _) -> {
            boolean arrived = hasArrived(bytes);
            transfer.ended(arrived);
            if (bytes != null && !arrived) {
                transfer.rejected();
            }
        });
    }

    private static boolean hasArrived(@Nullable ByteBuffer answer) {
        try {
            return answer != null
                    && PeerMessages.decode(answer) instanceof InstallSnapshotResponse response
                    && response.getSuccess();
        } catch (InvalidProtocolBufferException e) {
            return false; // whoever waits for the answer tells of it
        }
    }
}
