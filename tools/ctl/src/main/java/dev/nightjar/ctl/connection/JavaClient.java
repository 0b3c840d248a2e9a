/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.remote.FailoverRouter;
import dev.nightjar.clientcore.store.RpcStore;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.recipes.SessionLostException;
import java.time.Duration;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;

/**
 * The Java client with the connection options of a command. Unlike a {@link Connection}, it leaves a member that hangs or
 * has no leader, so it suits commands that keep running. Thread-safe.
 */
public final class JavaClient implements AutoCloseable {
    private static final Duration FAILOVER_TIMEOUT = Duration.ofSeconds(2);

    private final CallbackThreads threads;
    private final FailoverRouter router;
    private final Rpc rpc;

    /**
     * Starts connecting in the background.
     *
     * @param stateListener called when the client has lost or found a healthy member; must not block
     * @throws CtlException if the options are invalid
     */
    public JavaClient(ConnectionOptions options, Consumer<Boolean> stateListener) {
        SSLContext tls = ClientTls.context(options);
        var endpoints = options.endpoints().stream()
                .map(endpoint -> endpoint.address(tls != null))
                .toList();
        threads = new CallbackThreads(Errors.CLIENT_CLOSED);
        router = new FailoverRouter(
                new FailoverRouter.Options(endpoints, Connection.settings(options, tls), false, FAILOVER_TIMEOUT),
                threads,
                stateListener);
        rpc = new Rpc(router, threads, options.commandTimeout());
    }

    public Store store() {
        return new RpcStore(rpc);
    }

    /** Returns the way to send messages whose responses are needed whole, such as with their header. */
    public Rpc rpc() {
        return rpc;
    }

    /** Reads with the exceptions of {@link Store}. */
    public RangeResponse range(RangeRequest.Builder request) {
        return Rpc.parse(
                RangeResponse.parser(),
                rpc.call(Request.of(KVGrpc.getRangeMethod(), request.build(), Request.Kind.PAGE, true))
                        .message());
    }

    /** Converts an error to etcdctl's text and exit code. */
    public static CtlException failure(NightjarException error) {
        String text = error instanceof SessionLostException ? "session expired" : String.valueOf(error.getMessage());
        return new CtlException(
                text.contains("authentication failed") ? ExitCode.BAD_CONNECTION : ExitCode.ERROR,
                text.replace("etcdserver: request timed out; last error: ", "context deadline exceeded\n"),
                error);
    }

    public static Bytes bytes(ByteString bytes) {
        return Bytes.of(bytes.asReadOnlyByteBuffer());
    }

    public static ByteString bytes(Bytes bytes) {
        return UnsafeByteOperations.unsafeWrap(bytes.asByteBuffer());
    }

    public static dev.nightjar.KeyRange keyRange(KeyRange range) {
        return new dev.nightjar.KeyRange(bytes(range.key()), bytes(range.end()));
    }

    /** Converts an entry for the printers. */
    public static dev.nightjar.proto.mvccpb.KeyValue message(KeyValue entry) {
        return dev.nightjar.proto.mvccpb.KeyValue.newBuilder()
                .setKey(bytes(entry.key()))
                .setValue(bytes(entry.value()))
                .setCreateRevision(entry.createRevision())
                .setModRevision(entry.modRevision())
                .setVersion(entry.version())
                .setLease(entry.leaseId())
                .build();
    }

    @Override
    public void close() {
        router.close();
        threads.close();
    }
}
