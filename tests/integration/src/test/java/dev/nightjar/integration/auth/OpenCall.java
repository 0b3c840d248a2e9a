/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import com.google.protobuf.MessageLite;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.BytesCall;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A gRPC call whose headers have reached the server and whose request message has not been sent yet. */
final class OpenCall extends ClientCall.Listener<byte[]> {
    private final ClientCall<byte[], byte[]> call;
    private final CompletableFuture<Status> status = new CompletableFuture<>();

    private OpenCall(ClientCall<byte[], byte[]> call) {
        this.call = call;
    }

    /**
     * Opens a call and sends its headers.
     *
     * @param method the full name, such as {@code etcdserverpb.KV/Put}
     */
    static OpenCall start(ApiClient client, String method) {
        // grpc-java sends the headers without a message only for streaming methods.
        MethodDescriptor<byte[], byte[]> streaming = MethodDescriptor.newBuilder(BytesCall.BYTES, BytesCall.BYTES)
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName(method)
                .build();
        CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS);
        OpenCall open = new OpenCall(client.channel().newCall(streaming, options));
        open.call.start(open, new Metadata());
        open.call.request(Integer.MAX_VALUE);
        return open;
    }

    /** Sends the request and returns the final status as "CODE: description", or "OK". */
    String finish(byte[] request) {
        call.sendMessage(request);
        call.halfClose();
        return status();
    }

    String finish(MessageLite.Builder request) {
        return finish(request.build().toByteArray());
    }

    /** Waits for the server to end the call. */
    String status() {
        Status finalStatus = status.join();
        return finalStatus.isOk() ? "OK" : finalStatus.getCode() + ": " + finalStatus.getDescription();
    }

    @Override
    public void onClose(Status finalStatus, Metadata trailers) {
        status.complete(finalStatus);
    }
}
