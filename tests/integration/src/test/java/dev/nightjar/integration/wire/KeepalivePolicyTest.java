/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.DataInputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** On a TLS port, the minimum interval between pings applies only if HTTP has its own ports. */
@OnEveryServer(ClusterSize.ONE)
class KeepalivePolicyTest {
    private static final String MIN_TIME = "--grpc-keepalive-min-time=1h";

    private static final String ALL_ACKNOWLEDGED = "all acknowledged";

    private final ServerKind kind;

    KeepalivePolicyTest(ServerKind kind) {
        this.kind = kind;
    }

    @Nested
    class SharedPort {
        @RegisterExtension
        final FreshServer fresh = new FreshServer(kind, SecurityMode.TLS, MIN_TIME).local();

        @Test
        void frequent_pings_are_acknowledged() throws Exception {
            assertThat(pingRepeatedly(fresh)).isEqualTo(ALL_ACKNOWLEDGED);
        }
    }

    @Nested
    class GrpcOnlyPort {
        @RegisterExtension
        final FreshServer fresh = new FreshServer(
                        kind, SecurityMode.TLS, MIN_TIME, "--listen-client-http-urls=https://127.0.0.1:" + Ports.free())
                .local();

        @Test
        void frequent_pings_close_the_connection() throws Exception {
            assertThat(pingRepeatedly(fresh)).isEqualTo("too_many_pings");
        }
    }

    /** Sends each ping when the previous one has been acknowledged. Returns the reason of a GOAWAY, if there is one. */
    private static String pingRepeatedly(FreshServer fresh) throws Exception {
        try (Socket socket = connect(fresh)) {
            OutputStream out = socket.getOutputStream();
            var in = new DataInputStream(socket.getInputStream());
            out.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            out.write(frame(Http2FrameTypes.SETTINGS, 0));
            for (int pings = 0; pings < 20; pings++) {
                out.write(frame(Http2FrameTypes.PING, Long.BYTES));
                byte type;
                do {
                    int lengthAndType = in.readInt();
                    type = (byte) lengthAndType;
                    in.skipNBytes(5); // flags and stream ID
                    byte[] payload = in.readNBytes(lengthAndType >>> 8);
                    if (type == Http2FrameTypes.GO_AWAY) {
                        return new String(payload, 8, payload.length - 8, StandardCharsets.US_ASCII);
                    }
                } while (type != Http2FrameTypes.PING);
            }
            return ALL_ACKNOWLEDGED;
        }
    }

    /** Returns a connection-level frame whose payload is all zeros. */
    private static byte[] frame(byte type, int length) {
        return ByteBuffer.allocate(9 + length).putInt(length << 8 | type).array();
    }

    private static Socket connect(FreshServer fresh) throws Exception {
        var context = SSLContext.getInstance("TLS");
        context.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
        var socket = (SSLSocket) context.getSocketFactory()
                .createSocket(InetAddress.getLoopbackAddress(), fresh.server().clientPort());
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setApplicationProtocols(new String[] {"h2"});
        socket.setSSLParameters(parameters);
        socket.setSoTimeout(60_000);
        return socket;
    }
}
