/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.backup.StoreBackup;
import dev.nightjar.server.node.Node;
import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
import java.util.concurrent.atomic.AtomicInteger;

/** {@code Maintenance.Snapshot}, of which some may run at a time. Calls begin on their loops. */
final class SnapshotService {
    /** Each reads everything twice; and who makes backups wants one. */
    static final int MOST_AT_ONCE = 4;

    private final Node node;
    private final AtomicInteger running = new AtomicInteger();

    SnapshotService(Node node) {
        this.node = node;
    }

    RawCall.Listener snapshot(RawCall call, Authorization authorization) {
        if (running.incrementAndGet() > MOST_AT_ONCE) {
            running.decrementAndGet();
            call.finish(Errors.status(ApiError.TOO_MANY_REQUESTS), new Metadata());
            return RawCall.Listener.DEAF;
        }
        return new SnapshotCall(
                call,
                authorization,
                node.readers(),
                () -> StoreBackup.take(node.store(), node.registries()),
                PiecedReply.Pace.DEFAULT,
                () -> running.get() >= MOST_AT_ONCE,
                (complete, nanos) -> {
                    running.decrementAndGet();
                    if (complete) {
                        node.observer().snapshotSent(nanos);
                    }
                });
    }
}
