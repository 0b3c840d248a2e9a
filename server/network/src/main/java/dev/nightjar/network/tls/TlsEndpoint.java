/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.base.tls.AlternativeNames;
import dev.nightjar.base.tls.CertificateRejectedException;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.TlsConfig;
import dev.nightjar.network.dns.ReverseResolver;
import dev.nightjar.network.tls.TlsContextFactory.TlsContext;
import dev.nightjar.wire.WireTls;
import io.netty.handler.ssl.DelegatingSslContext;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The TLS context of one listener, or of a member's outgoing peer connections, reloaded when its files change.
 * Thread-safe.
 *
 * <p>Each new connection checks the file attributes, which takes a few microseconds, and the first to see a change
 * reloads the files. If they are invalid, for example partially written, a warning is logged and the previous context
 * stays in use until they change again.
 */
public final class TlsEndpoint implements WireTls {
    private static final Logger LOG = LoggerFactory.getLogger(TlsEndpoint.class);

    private static final int MAX_LOOKUP_THREADS = 32;
    private static final int MAX_QUEUED_LOOKUPS = 1024;

    /** The kind of listener, which selects the log message for rejected connections. */
    public enum Side {
        CLIENT("rejected connection on client endpoint"),
        PEER("rejected connection on peer endpoint");

        private final String rejectionMessage;

        Side(String rejectionMessage) {
            this.rejectionMessage = rejectionMessage;
        }
    }

    /** A context and the version of the files it was built from. */
    private record LoadedContext(List<?> version, TlsContext context) {}

    @FunctionalInterface
    private interface ContextLoader {
        TlsContext load(TlsContextFactory factory) throws TlsFilesException;
    }

    private final TlsContextFactory factory;
    private final ContextLoader loader;
    private final Side side;
    private final LogRateLimiter rejectionLogLimiter = new LogRateLimiter(System::nanoTime);
    private final ProviderHint providerHint = new ProviderHint();

    private final boolean verifiesAddress;
    private final PeerAddressVerifier addressVerifier = new PeerAddressVerifier(ReverseResolver.system());
    private final Executor lookups = newLookupExecutor();

    /** Written under this object's lock, which is held for the few milliseconds of a reload. */
    private volatile LoadedContext current;

    private TlsEndpoint(TlsConfig config, ContextLoader loader, Side side, InstantSource clock)
            throws TlsFilesException {
        factory = new TlsContextFactory(config, clock);
        this.loader = loader;
        verifiesAddress = config.verification().verifyRemoteAddress();
        this.side = side;
        List<?> version = factory.version();
        current = new LoadedContext(version, loader.load(factory));
    }

    /**
     * Creates the endpoint of a listener.
     *
     * @throws TlsFilesException if the files are missing or invalid
     */
    public static TlsEndpoint open(TlsConfig config, Side side) throws TlsFilesException {
        return open(config, side, InstantSource.system());
    }

    static TlsEndpoint open(TlsConfig config, Side side, InstantSource clock) throws TlsFilesException {
        return new TlsEndpoint(config, TlsContextFactory::serverContext, side, clock);
    }

    /**
     * Creates the endpoint for outgoing connections to peers.
     *
     * @throws TlsFilesException if the files are missing or invalid
     */
    public static TlsEndpoint openForPeers(ServerConfig.PeerClient settings) throws TlsFilesException {
        ContextLoader loader = factory -> factory.clientContext(settings.serverName());
        return new TlsEndpoint(settings.tls(), loader, Side.PEER, InstantSource.system());
    }

    @Override
    public SslContext context() {
        LoadedContext loaded = current;
        return (factory.version().equals(loaded.version()) ? loaded.context() : reload()).ssl();
    }

    /** Returns the context for a new outgoing connection. */
    public SslContext clientContext() {
        SslContext context = context();
        if (context instanceof JdkSslContext) {
            return context;
        }
        return new DelegatingSslContext(context) {
            @Override
            protected void initEngine(SSLEngine engine) {}

            @Override
            protected void initHandler(SslHandler handler) {
                handler.handshakeFuture().addListener(handshake -> {
                    if (!handshake.isSuccess()) {
                        providerHint.onHandshakeFailed(handler.engine().getPeerHost(), handshake.cause());
                    }
                });
            }
        };
    }

    /**
     * Verifies the client's chain again, because its session may have been resumed, and a peer's address. The trust
     * manager cannot do the latter: it runs before the client has proved that it has the key, and under the lock of the
     * {@code SSLEngine}, so a slow DNS lookup would block the event loop.
     */
    @Override
    public CompletableFuture<String> verifyClient(SSLSession session, SocketAddress client) {
        CertificateTrustManager trust = current.context().clientTrust();
        if (trust == null) {
            return CompletableFuture.completedFuture("");
        }
        try {
            Certificate[] presented = session.getPeerCertificates();
            X509Certificate[] chain = Arrays.copyOf(presented, presented.length, X509Certificate[].class);
            trust.checkClientChain(chain); // the JDK caches the results of the signature checks
            String name = CertificateNames.commonName(chain[0]);
            boolean needsLookup = verifiesAddress
                    && client instanceof InetSocketAddress
                    && !PeerAddressVerifier.matchesLiterally(AlternativeNames.of(chain[0]), host(client));
            return needsLookup
                    ? CompletableFuture.runAsync(() -> verifyAddress(chain[0], host(client)), lookups)
                            .thenApply(_ -> name)
                    : CompletableFuture.completedFuture(name);
        } catch (SSLPeerUnverifiedException | CertificateException e) {
            return CompletableFuture.failedFuture(e);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(new SSLException("tls: too many pending DNS lookups"));
        }
    }

    private void verifyAddress(X509Certificate certificate, String address) {
        try {
            addressVerifier.verify(certificate, address);
        } catch (CertificateRejectedException e) {
            throw new CompletionException(e);
        }
    }

    /** Creates the executor for DNS lookups. Its threads exit when idle, so it needs no shutdown. */
    private static Executor newLookupExecutor() {
        var executor = new ThreadPoolExecutor(
                MAX_LOOKUP_THREADS,
                MAX_LOOKUP_THREADS,
                1,
                TimeUnit.NANOSECONDS,
                new LinkedBlockingQueue<>(MAX_QUEUED_LOOKUPS),
                task -> Thread.ofPlatform()
                        .daemon()
                        .name("nightjar-peer-lookup")
                        .unstarted(task));
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }

    private synchronized TlsContext reload() {
        // Taken before the files are read, so that a concurrent change triggers another reload.
        List<?> version = factory.version();
        TlsContext context = current.context();
        if (!version.equals(current.version())) {
            try {
                context = loader.load(factory);
                LOG.info("reloaded TLS files");
            } catch (TlsFilesException e) {
                LOG.atWarn()
                        .addKeyValue("error", e.getMessage())
                        .log("failed to reload TLS files; keeping the previous ones");
            }
            current = new LoadedContext(version, context);
        }
        return context;
    }

    @Override
    public void onHandshakeFailed(SocketAddress client, String serverName, Throwable cause) {
        Throwable reason = cause;
        while (reason.getCause() != null && !(reason instanceof CertificateRejectedException)) {
            reason = reason.getCause();
        }
        providerHint.onHandshakeFailed(host(client), reason);
        if (side == Side.PEER && !rejectionLogLimiter.tryAcquire(host(client) + " " + reason.getMessage())) {
            return; // peers retry several times per second
        }
        var line = LOG.atWarn().addKeyValue("remote-addr", hostAndPort(client)).addKeyValue("server-name", serverName);
        if (reason instanceof CertificateRejectedException rejected) {
            AlternativeNames names = AlternativeNames.of(rejected.certificate());
            line = line.addKeyValue("ip-addresses", names.ipAddresses()).addKeyValue("dns-names", names.dnsNames());
        }
        // Netty's message contains the bytes received, which may include secrets.
        String error = reason instanceof NotSslRecordException
                ? "tls: first record does not look like a TLS handshake"
                : String.valueOf(reason.getMessage());
        line.addKeyValue("error", error).log(side.rejectionMessage);
    }

    private static String hostAndPort(SocketAddress client) {
        return client instanceof InetSocketAddress inet ? host(client) + ":" + inet.getPort() : host(client);
    }

    private static String host(SocketAddress client) {
        return client instanceof InetSocketAddress inet ? inet.getAddress().getHostAddress() : client.toString();
    }
}
