/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.TlsHandlers;
import dev.nightjar.wire.TlsSession;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.grpc.GrpcRouter;
import dev.nightjar.wire.http1.Http1ServerHandler;
import dev.nightjar.wire.http2.Http2ServerHandler;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.TlsRecordDecoder;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.AbstractSniHandler;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ApplicationProtocolNegotiationHandler;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.security.cert.Certificate;
import java.security.cert.CertificateEncodingException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects the protocol of a new connection and replaces itself with the handlers for it. TLS is recognized by the first
 * byte and then selects the HTTP version by ALPN. In plaintext, HTTP/2 is recognized by its preface, which starts
 * differently from every HTTP/1.1 method. Reading pauses until there is memory for the handlers. Not thread-safe; confined
 * to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // close cannot fail
final class ProtocolNegotiator extends ByteToMessageDecoder {
    private static final Logger LOG = LoggerFactory.getLogger(ProtocolNegotiator.class);

    private static final int PREFACE_START = 'P' << 24 | 'R' << 16 | 'I' << 8 | ' ';
    private static final int PREFACE_START_BYTES = Integer.BYTES;
    private static final byte TLS_HANDSHAKE_RECORD = 0x16;

    /** A typical ClientHello has one or two kilobytes. */
    private static final int MAX_CLIENT_HELLO_BYTES = 16 << 10;

    /** The heap of the handlers. HTTP/2 includes a full HPACK table, which clients fill with their timeouts. */
    private static final int HTTP2_BYTES = 12 << 10;

    private static final int HTTP1_BYTES = 4 << 10;

    /** The heap of the JDK's engine with its session. */
    private static final int JDK_TLS_BYTES = 9 << 10;

    /** The heap of the native engine, and its state and buffers off the heap. */
    private static final int NATIVE_TLS_HEAP_BYTES = 4 << 10;

    private static final int NATIVE_TLS_BYTES = 20 << 10;

    /** The heap of a client's parsed certificates, as a multiple of their encoding. BoringSSL also keeps one copy. */
    private static final int CHAIN_EXPANSION = 4;

    /** What either engine needs during the handshake. */
    private static final int HANDSHAKE_BYTES = 48 << 10;

    /** A connection that has to wait for memory, which is not its client's fault, gets this many handshake timeouts. */
    private static final int TIMEOUTS_IN_A_SHORTAGE = 3;

    private final Connection connection;
    private final GrpcRouter router;
    private final Encryption encryption;
    private final @Nullable WireTls tls;
    private @Nullable Future<?> timeout;
    private boolean awaitingMemory;
    private boolean hasWaited;

    ProtocolNegotiator(Connection connection, GrpcRouter router, Encryption encryption, @Nullable WireTls tls) {
        this.connection = connection;
        this.router = router;
        this.encryption = encryption;
        this.tls = tls;
    }

    /** As in etcd, a plaintext connection may stay silent, as in a client's pool. */
    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        if (encryption == Encryption.REQUIRED) {
            startTimeout();
        }
    }

    private void startTimeout() {
        if (timeout == null) {
            scheduleAbort(1);
        }
    }

    private void scheduleAbort(int timeouts) {
        Future<?> task = connection.schedule(
                connection::abort,
                timeouts * connection.config().tuning().handshakeTimeout().toNanos());
        timeout = task;
        connection.channel().closeFuture().addListener(_ -> task.cancel(false));
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        startTimeout();
        boolean isTls = in.getByte(in.readerIndex()) == TLS_HANDSHAKE_RECORD;
        if (isTls && encryption == Encryption.NONE) {
            in.skipBytes(in.readableBytes());
            ctx.close();
        } else if (isTls || encryption == Encryption.REQUIRED) {
            if (tryCharge(ctx, HANDSHAKE_BYTES, HANDSHAKE_BYTES)) {
                new TlsNegotiator(Objects.requireNonNull(tls)).install();
                ctx.pipeline().remove(this);
            }
        } else if (in.readableBytes() >= PREFACE_START_BYTES) {
            boolean http2 = in.getInt(in.readerIndex()) == PREFACE_START;
            if (tryCharge(ctx, http2 ? HTTP2_BYTES : HTTP1_BYTES, 0)) {
                installHttp(http2);
                ctx.pipeline().remove(this);
            }
        }
    }

    private boolean tryCharge(ChannelHandlerContext ctx, long heapBytes, long offHeapBytes) {
        awaitingMemory = awaitingMemory
                || !connection.account().tryInstall(heapBytes, offHeapBytes, () -> {
                    awaitingMemory = false;
                    if (ctx.channel().isActive()) {
                        ctx.pipeline().fireChannelRead(Unpooled.EMPTY_BUFFER).fireChannelReadComplete();
                    }
                });
        if (awaitingMemory && !hasWaited) {
            hasWaited = true;
            Objects.requireNonNull(timeout).cancel(false);
            scheduleAbort(TIMEOUTS_IN_A_SHORTAGE);
        }
        ctx.channel().config().setAutoRead(!awaitingMemory);
        return !awaitingMemory;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
        if (!awaitingMemory) { // the superclass would read on
            super.channelReadComplete(ctx);
        }
    }

    private void installHttp(boolean http2) {
        Objects.requireNonNull(timeout).cancel(false);
        if (http2) {
            connection.channel().pipeline().addLast(Http2ServerHandler.create(connection, router));
        } else {
            Http1ServerHandler.install(connection);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event == Connection.Event.DRAIN) {
            ctx.close();
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        Supervisor.reportIfFatal(cause);
        LOG.debug("I/O error on connection {}", ctx.channel(), cause);
        ctx.close();
    }

    /** Runs the TLS handshake and installs the protocol that ALPN selects. */
    private final class TlsNegotiator extends ApplicationProtocolNegotiationHandler {
        private final WireTls tlsConfig;
        private String serverName = "";
        private boolean isJdk;
        private long chainBytes;
        private boolean handshakeFailed;

        TlsNegotiator(WireTls tlsConfig) {
            super(ApplicationProtocolNames.HTTP_1_1);
            this.tlsConfig = tlsConfig;
        }

        void install() {
            connection.account().markActive();
            connection
                    .channel()
                    .pipeline()
                    .addLast(new KeyUpdateLimiter())
                    .addLast(new TlsRecordDecoder(connection))
                    .addLast(new ClientHelloHandler())
                    .addLast(this);
        }

        @Override
        protected void configurePipeline(ChannelHandlerContext ctx, String protocol) {
            boolean http2 = protocol.equals(ApplicationProtocolNames.HTTP_2);
            int heapBytes = (http2 ? HTTP2_BYTES : HTTP1_BYTES) + (isJdk ? JDK_TLS_BYTES : NATIVE_TLS_HEAP_BYTES);
            long offHeapBytes = isJdk ? 0 : NATIVE_TLS_BYTES + chainBytes;
            connection.account().setInstalled(heapBytes + CHAIN_EXPANSION * chainBytes, offHeapBytes);
            installHttp(http2);
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
            if (event == Connection.Event.DRAIN) {
                ctx.close();
            } else if (!(event instanceof SslHandshakeCompletionEvent completion)) {
                super.userEventTriggered(ctx, event);
            } else if (completion.isSuccess()) {
                verifyClient(ctx);
            } else {
                onHandshakeFailure(ctx, completion.cause());
            }
        }

        /** Until the verification completes, the superclass holds the input that has already been decrypted. */
        private void verifyClient(ChannelHandlerContext ctx) {
            SSLSession session = ctx.pipeline().get(SslHandler.class).engine().getSession();
            chainBytes = chainBytes(session);
            CompletableFuture<String> verification = tlsConfig.verifyClient(session, connection.remoteAddress());
            if (verification.isDone()) {
                verification.whenComplete((name, failure) -> onVerified(ctx, name, failure));
            } else {
                ctx.channel().config().setAutoRead(false);
                verification.whenCompleteAsync((name, failure) -> onVerified(ctx, name, failure), ctx.executor());
            }
        }

        private static long chainBytes(SSLSession session) {
            try {
                long bytes = 0;
                for (Certificate certificate : session.getPeerCertificates()) {
                    bytes += certificate.getEncoded().length;
                }
                return bytes;
            } catch (SSLPeerUnverifiedException | CertificateEncodingException e) {
                return 0;
            }
        }

        private void onVerified(ChannelHandlerContext ctx, @Nullable String clientName, @Nullable Throwable failure) {
            if (failure != null) {
                onHandshakeFailure(ctx, failure);
            } else if (ctx.channel().isActive()) {
                connection.setTlsSession(new TlsSession(Objects.requireNonNull(clientName)));
                ctx.channel().config().setAutoRead(true);
                try {
                    super.userEventTriggered(ctx, SslHandshakeCompletionEvent.SUCCESS);
                } catch (Exception e) {
                    exceptionCaught(ctx, e);
                }
            }
        }

        private void onHandshakeFailure(ChannelHandlerContext ctx, Throwable cause) {
            handshakeFailed = true;
            if (cause instanceof IOException && !(cause instanceof SSLException)) {
                LOG.debug("connection {} closed during the TLS handshake", ctx.channel(), cause);
            } else {
                tlsConfig.onHandshakeFailed(connection.remoteAddress(), serverName, cause);
            }
            ctx.close();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            Supervisor.reportIfFatal(cause);
            // A handshake failure has already been reported. Its exception must not be logged, because it may contain
            // the bytes of a plaintext request, including credentials.
            if (!handshakeFailed) {
                LOG.debug("I/O error on connection {} during protocol negotiation", ctx.channel(), cause);
            }
            ctx.close();
        }

        /** Records the SNI host name, and allocates the {@code SSLEngine} only once the ClientHello is complete. */
        private final class ClientHelloHandler extends AbstractSniHandler<SslHandler> {
            ClientHelloHandler() {
                super(MAX_CLIENT_HELLO_BYTES, 0); // the negotiator enforces the timeout
            }

            @Override
            protected Future<SslHandler> lookup(ChannelHandlerContext ctx, @Nullable String hostname) {
                serverName = hostname == null ? "" : hostname;
                SslContext context = tlsConfig.context();
                isJdk = context instanceof JdkSslContext;
                SslHandler handler = TlsHandlers.forServer(context, ctx.alloc());
                handler.setHandshakeTimeoutMillis(0);
                return ctx.executor().newSucceededFuture(handler);
            }

            @Override
            protected void onLookupComplete(
                    ChannelHandlerContext ctx, @Nullable String hostname, Future<SslHandler> handler) {
                ctx.pipeline().replace(this, "tls", handler.getNow());
            }
        }
    }
}
