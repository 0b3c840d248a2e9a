/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.server.logging.RareLines;
import dev.nightjar.wire.WireTls;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.InstantSource;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The TLS of one port, or of a member's connections to others, from files that may change meanwhile. Shared by all
 * loops.
 *
 * <p>Each connection looks whether the files are still those that were read, which takes some microseconds; the first
 * one to see a change reads them. Files that cannot be used, as a half-written one, change nothing but the log:
 * connections go on with what was read before, until the files change again.
 */
public final class TlsEndpoint implements WireTls {
    private static final Logger LOG = LoggerFactory.getLogger(TlsEndpoint.class);

    private static final int MAX_HANDSHAKE_THREADS = 32;

    /** Whose port it is, for the log. */
    public enum Side {
        CLIENT("rejected connection on client endpoint"),
        PEER("rejected connection on peer endpoint");

        private final String refusal;

        Side(String refusal) {
            this.refusal = refusal;
        }
    }

    /** What was read, and which state of the files that was. */
    private record Current(TlsFiles.State state, SslContext context) {}

    /** Makes a context of the files. */
    @FunctionalInterface
    private interface Reading {
        SslContext of(TlsFiles files) throws TlsFilesException;
    }

    private final TlsFiles files;
    private final Reading reading;
    private final Side side;
    private final RareLines refusals = new RareLines(System::nanoTime);

    /** Whether the check of a certificate may wait for the system to find a name. */
    private final boolean asksForNames;

    private final Executor handshakes = newHandshakeExecutor();

    /** Written with this object's lock, which is held while files are read: some milliseconds. */
    private volatile Current current;

    private TlsEndpoint(TlsConfig config, Reading reading, Side side, InstantSource clock) throws TlsFilesException {
        files = new TlsFiles(config, clock);
        this.reading = reading;
        asksForNames = config.clients().fromTheirAddress();
        this.side = side;
        TlsFiles.State state = files.state();
        current = new Current(state, reading.of(files));
    }

    /**
     * Reads the files for the first time.
     *
     * @throws TlsFilesException if they cannot be used
     */
    public static TlsEndpoint open(TlsConfig config, Side side) throws TlsFilesException {
        return open(config, side, InstantSource.system());
    }

    static TlsEndpoint open(TlsConfig config, Side side, InstantSource clock) throws TlsFilesException {
        return new TlsEndpoint(config, TlsFiles::read, side, clock);
    }

    /**
     * The same for the long-lived connections of a member to the ports of others.
     *
     * @throws TlsFilesException if the files cannot be used
     */
    public static TlsEndpoint openForCalls(ServerConfig.Links links) throws TlsFilesException {
        return new TlsEndpoint(
                links.tls(),
                files -> files.readForCalls(links.serverName(), WireTls.alpn()),
                Side.PEER,
                InstantSource.system());
    }

    /** The same for those on which it reads their pages, over HTTP/1.1. */
    public static TlsEndpoint openForPages(ServerConfig.Links links) throws TlsFilesException {
        return new TlsEndpoint(
                links.tls(),
                files -> files.readForCalls(links.serverName(), ApplicationProtocolConfig.DISABLED),
                Side.PEER,
                InstantSource.system());
    }

    @Override
    public SslContext context() {
        Current known = current;
        return files.state().equals(known.state()) ? known.context() : readAgain();
    }

    @Override
    public SslHandler handler(ByteBufAllocator alloc, SocketAddress client) {
        return asksForNames && client instanceof InetSocketAddress inet
                ? context().newHandler(alloc, inet.getAddress().getHostAddress(), inet.getPort(), handshakes)
                : context().newHandler(alloc);
    }

    /** For handshakes that look up names. Its threads exit as soon as they are idle, so it needs no shutdown. */
    private static Executor newHandshakeExecutor() {
        var executor = new ThreadPoolExecutor(
                MAX_HANDSHAKE_THREADS,
                MAX_HANDSHAKE_THREADS,
                1,
                TimeUnit.NANOSECONDS,
                new LinkedBlockingQueue<>(), // one task for each pending handshake, which the port limits
                task -> Thread.ofPlatform().daemon().name("nightjar-handshake").unstarted(task));
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }

    private synchronized SslContext readAgain() {
        // Before the files are read, so that a change meanwhile is seen the next time.
        TlsFiles.State state = files.state();
        SslContext context = current.context();
        if (!state.equals(current.state())) {
            try {
                context = reading.of(files);
                LOG.info("read the changed TLS files");
            } catch (TlsFilesException e) {
                LOG.atWarn()
                        .addKeyValue("error", e.getMessage())
                        .log("the changed TLS files cannot be used, going on with the old ones");
            }
            current = new Current(state, context);
        }
        return context;
    }

    @Override
    public void refused(SocketAddress client, String serverName, Throwable cause) {
        Throwable reason = cause;
        while (reason.getCause() != null && !(reason instanceof CertificateRefusedException)) {
            reason = reason.getCause();
        }
        if (side == Side.PEER && !refusals.mayTell(host(client) + " " + reason.getMessage())) {
            return; // a member tries again several times a second
        }
        var line = LOG.atWarn().addKeyValue("remote-addr", text(client)).addKeyValue("server-name", serverName);
        if (reason instanceof CertificateRefusedException refused) {
            line = line.addKeyValue("ip-addresses", CertificateNames.addresses(refused.certificate()))
                    .addKeyValue("dns-names", CertificateNames.hosts(refused.certificate()));
        }
        // Netty's own text shows what the client sent, which may be a secret.
        String error = reason instanceof NotSslRecordException
                ? "tls: first record does not look like a TLS handshake"
                : String.valueOf(reason.getMessage());
        line.addKeyValue("error", error).log(side.refusal);
    }

    private static String text(SocketAddress client) {
        return client instanceof InetSocketAddress inet ? host(client) + ":" + inet.getPort() : host(client);
    }

    private static String host(SocketAddress client) {
        return client instanceof InetSocketAddress inet ? inet.getAddress().getHostAddress() : client.toString();
    }
}
