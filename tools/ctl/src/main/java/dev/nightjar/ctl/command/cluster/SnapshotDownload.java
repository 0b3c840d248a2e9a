/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.cli.ProgressBar;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * One Snapshot call. The chunks are written on the connection's event loop, which has no other calls to serve. Handing
 * each 32 KiB chunk to another thread would take more CPU time than receiving it.
 */
final class SnapshotDownload implements StreamObserver<SnapshotResponse> {

    private final PartialSnapshotFile file;
    private final ProgressBar progress;
    private final CompletableFuture<String> result = new CompletableFuture<>();
    private String version = ""; // confined to gRPC's callbacks, as is the file until the result is complete

    private SnapshotDownload(PartialSnapshotFile file, ProgressBar progress) {
        this.file = file;
        this.progress = progress;
    }

    /**
     * Writes a snapshot to the file. After a failure the caller must close the connection, to end the call.
     *
     * @return the version reported by the server; empty before etcd 3.6
     * @throws StatusRuntimeException if the call fails
     */
    static String run(Connection connection, PartialSnapshotFile file, ProgressBar progress) throws IOException {
        SnapshotDownload download = new SnapshotDownload(file, progress);
        connection
                .maintenanceWithoutDeadline()
                .withExecutor(Runnable::run)
                .snapshot(SnapshotRequest.getDefaultInstance(), download);
        try {
            return download.result.get();
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw Status.fromThrowable(e.getCause()).asRuntimeException();
        }
    }

    @Override
    public void onNext(SnapshotResponse chunk) {
        if (result.isDone()) {
            return;
        }
        try {
            file.write(chunk.getBlob().toByteArray());
        } catch (IOException e) {
            result.completeExceptionally(e);
            return;
        }
        version = chunk.getVersion();
        progress.setTotalBytes(file.size() + chunk.getRemainingBytes());
        progress.add(chunk.getBlob().size());
    }

    @Override
    public void onError(Throwable failure) {
        result.completeExceptionally(failure);
    }

    @Override
    public void onCompleted() {
        result.complete(version);
    }
}
