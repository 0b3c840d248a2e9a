/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.base.Endpoint;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Comparator;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;

/**
 * Finds out whether any server is running at an address. It needs no credentials, so it also works when they are
 * rejected.
 */
final class AddressProbe {

    /** Long enough for a lost packet to be sent again. */
    private static final int CONNECT_TIMEOUT_MILLIS = 3000;

    private static final int READ_TIMEOUT_MILLIS = 1000;
    private static final byte[] HTTP_REQUEST = "GET /version HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

    private AddressProbe() {}

    /**
     * Returns the address with its outcome. If the host has several IP addresses, the outcome that most strongly
     * indicates a running server is returned.
     */
    static SourceAddress probe(SourceAddress address) {
        SourceAddress.Builder result = address.toBuilder();
        try {
            Endpoint endpoint = Endpoint.parse(address.getUrl(), false);
            result.setOutcome(Arrays.stream(InetAddress.getAllByName(endpoint.host()))
                    .map(ip -> probe(new InetSocketAddress(ip, endpoint.port()), endpoint))
                    .min(Comparator.comparingInt(Outcome::getNumber))
                    .orElseThrow());
        } catch (UnknownHostException e) {
            result.setOutcome(Outcome.UNREACHABLE).setError("unknown host");
        } catch (IllegalArgumentException e) {
            result.setOutcome(Outcome.UNREACHABLE).setError(String.valueOf(e.getMessage()));
        }
        return result.build();
    }

    /** A server may close a connection that speaks the wrong protocol, so both TLS and plain HTTP are tried. */
    private static Outcome probe(InetSocketAddress address, Endpoint endpoint) {
        Outcome first = send(address, endpoint.tls() ? clientHello(endpoint) : HTTP_REQUEST);
        return first != Outcome.CLOSED ? first : send(address, endpoint.tls() ? HTTP_REQUEST : clientHello(endpoint));
    }

    private static Outcome send(InetSocketAddress address, byte[] request) {
        boolean connected = false;
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(address, CONNECT_TIMEOUT_MILLIS);
            connected = true;
            socket.setSoTimeout(READ_TIMEOUT_MILLIS);
            socket.getOutputStream().write(request);
            return socket.getInputStream().read() < 0 ? Outcome.CLOSED : Outcome.RESPONDED;
        } catch (ConnectException e) {
            return Outcome.REFUSED;
        } catch (SocketTimeoutException e) {
            return connected ? Outcome.ACCEPTED : Outcome.UNREACHABLE;
        } catch (IOException e) {
            return connected ? Outcome.CLOSED : Outcome.UNREACHABLE;
        }
    }

    private static byte[] clientHello(Endpoint endpoint) {
        try {
            SSLEngine engine = SSLContext.getDefault().createSSLEngine(endpoint.host(), endpoint.port());
            engine.setUseClientMode(true);
            ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
            int bytes = engine.wrap(ByteBuffer.allocate(0), hello).bytesProduced();
            return Arrays.copyOf(hello.array(), bytes);
        } catch (NoSuchAlgorithmException | SSLException e) {
            throw StandbyException.refused("cannot try " + endpoint + " with TLS: " + e.getMessage());
        }
    }
}
