/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.testing;

import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Collects the messages of a response stream. */
public final class ResponseCollector implements StreamObserver<byte[]> {
    private final List<byte[]> messages = new ArrayList<>();
    private final CompletableFuture<List<byte[]>> done = new CompletableFuture<>();

    @Override
    public void onNext(byte[] message) {
        messages.add(message);
    }

    @Override
    public void onError(Throwable failure) {
        done.completeExceptionally(failure);
    }

    @Override
    public void onCompleted() {
        done.complete(messages);
    }

    /** Waits for the stream to complete and returns its messages as text. */
    public List<String> texts() throws Exception {
        return done.get(60, TimeUnit.SECONDS).stream().map(Bytes::text).toList();
    }
}
