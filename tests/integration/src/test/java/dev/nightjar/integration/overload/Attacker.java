/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens connections that send raw bytes, and keeps them open until closed. Not thread-safe. */
final class Attacker implements AutoCloseable {
    static final int DATA = 0;
    static final int HEADERS = 1;
    static final int CONTINUATION = 9;
    static final int END_STREAM = 1;
    static final int END_HEADERS = 4;
    static final int MAX_FRAME_BYTES = 16 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(Attacker.class);

    private static final int RST_STREAM = 3;
    private static final int SETTINGS = 4;
    private static final int WINDOW_UPDATE = 8;
    private static final short INITIAL_WINDOW_SIZE = 4;
    private static final int ACK = 1;
    private static final int MAX_CAPTURED_BYTES = 4 << 10;

    private final int port;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<Connection> connections = new ArrayList<>();
    private volatile long lastWriteNanos = System.nanoTime();

    Attacker(int port) {
        this.port = port;
    }

    /** The traffic of one connection. */
    interface Script {
        void send(Connection connection) throws IOException;
    }

    /**
     * Runs a script on {@code count} concurrent connections and waits until each has finished it or was disconnected.
     */
    void run(int count, Script script) {
        start(count, script).orTimeout(2, TimeUnit.MINUTES).join();
    }

    /** Like {@link #run}, but does not wait. */
    CompletableFuture<Void> start(int count, Script script) {
        List<CompletableFuture<Void>> sent = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Connection connection = new Connection();
            connections.add(connection);
            sent.add(CompletableFuture.runAsync(() -> connection.runScript(script), threads));
        }
        return CompletableFuture.allOf(sent.toArray(CompletableFuture[]::new));
    }

    /** Returns whether the server has accepted nothing on any connection for two seconds. */
    boolean isBlocked() {
        return System.nanoTime() - lastWriteNanos > TimeUnit.SECONDS.toNanos(2);
    }

    /** Returns whether the first few KiB received on any reading connection contain {@code text}. */
    boolean received(String text) {
        return connections.stream().anyMatch(connection -> connection.received.indexOf(text) >= 0);
    }

    /** Reads up to {@code maxBytes} from each connection without blocking, and returns the least that any has read so far. */
    long read(int maxBytes) {
        return connections.stream()
                .mapToLong(connection -> connection.read(maxBytes))
                .min()
                .orElseThrow();
    }

    @Override
    public void close() throws IOException {
        for (Connection connection : connections) {
            connection.socket.close();
        }
        threads.close();
    }

    static Http2Headers request(String method, String path) {
        return new DefaultHttp2Headers()
                .method(method)
                .scheme("http")
                .authority("x")
                .path(path);
    }

    static Http2Headers grpc(String path) {
        return request("POST", path).set("content-type", "application/grpc");
    }

    /** A raw HTTP/1.1 or HTTP/2 connection that ignores flow control. */
    final class Connection {
        private final Socket socket = new Socket();
        private final OutputStream out;
        private final DefaultHttp2HeadersEncoder hpack = new DefaultHttp2HeadersEncoder();

        @SuppressWarnings("JdkObsolete") // written by the reader thread, read by the test thread
        private final StringBuffer received = new StringBuffer();

        private int stream = -1;
        private long readBytes;

        private Connection() {
            try {
                socket.setReceiveBufferSize(16 << 10);
                socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
                out = new BufferedOutputStream(socket.getOutputStream());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private void runScript(Script script) {
            try {
                script.send(this);
                out.flush();
            } catch (IOException e) {
                LOG.trace("server closed the connection", e);
            }
        }

        /** Starts draining the socket in the background. Without this, responses accumulate on the server. */
        Connection startReading() {
            threads.execute(() -> {
                byte[] bytes = new byte[MAX_CAPTURED_BYTES];
                try {
                    for (int n = 0; n >= 0; n = socket.getInputStream().read(bytes)) {
                        if (received.length() < MAX_CAPTURED_BYTES) {
                            received.append(new String(bytes, 0, n, ISO_8859_1));
                        }
                    }
                } catch (IOException e) {
                    LOG.trace("connection closed while reading", e);
                }
            });
            return this;
        }

        private long read(int maxBytes) {
            try {
                for (int id = 1; id <= stream; id += 2) {
                    growWindow(id, maxBytes);
                }
                out.flush();
                InputStream in = socket.getInputStream();
                long bytes = 0;
                while (bytes < maxBytes && in.available() > 0) {
                    bytes += in.skip(Math.min(in.available(), maxBytes - bytes));
                }
                readBytes += bytes;
            } catch (IOException e) {
                LOG.trace("server closed the connection", e);
            }
            return readBytes;
        }

        Connection sendText(String text) throws IOException {
            return sendBytes(text.getBytes(ISO_8859_1));
        }

        Connection sendBytes(byte[] bytes) throws IOException {
            out.write(bytes);
            lastWriteNanos = System.nanoTime();
            return this;
        }

        /** Sends a WebSocket upgrade request and reads the response headers. */
        Connection webSocket(String path, String... headerLines) throws IOException {
            sendText("GET " + path + " HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                    + String.join("", headerLines)
                    + "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n");
            out.flush();
            for (int last = 0; last != 0x0d0a0d0a; ) {
                int next = socket.getInputStream().read();
                if (next < 0) {
                    throw new IOException("connection closed during the WebSocket upgrade");
                }
                last = last << 8 | next;
            }
            return this;
        }

        /** Starts the only call of a connection to an {@link InProcessHost}. */
        Connection inProcess(String method, String token, byte[] request) throws IOException {
            stream = 1;
            var data = new DataOutputStream(out);
            data.writeUTF(method);
            data.writeUTF(token);
            data.writeInt(request.length);
            return sendBytes(request);
        }

        Connection http2() throws IOException {
            return sendText("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
                    .frame(SETTINGS, 0, 0, new byte[0])
                    .frame(SETTINGS, ACK, 0, new byte[0]);
        }

        /** Starts HTTP/2 with the given window for each stream, and an ample one for the connection. */
        Connection http2(int windowBytes) throws IOException {
            byte[] setting = ByteBuffer.allocate(6)
                    .putShort(INITIAL_WINDOW_SIZE)
                    .putInt(windowBytes)
                    .array();
            return http2().frame(SETTINGS, 0, 0, setting).growWindow(0, 1 << 30);
        }

        private Connection growWindow(int streamId, int bytes) throws IOException {
            return frame(
                    WINDOW_UPDATE,
                    0,
                    streamId,
                    ByteBuffer.allocate(4).putInt(bytes).array());
        }

        Connection frame(int type, int flags, int streamId, byte[] payload) throws IOException {
            return sendBytes(ByteBuffer.allocate(9)
                            .putInt(payload.length << 8 | type)
                            .put((byte) flags)
                            .putInt(streamId)
                            .array())
                    .sendBytes(payload);
        }

        /** Opens a new stream with a HEADERS frame. */
        Connection headers(Http2Headers headers, int flags) throws IOException {
            stream += 2;
            ByteBuf block = Unpooled.buffer();
            try {
                hpack.encodeHeaders(stream, headers, block);
            } catch (Http2Exception e) {
                throw new AssertionError(e);
            }
            return frame(HEADERS, END_HEADERS | flags, stream, ByteBufUtil.getBytes(block));
        }

        /** Sends DATA frames on the most recently opened stream. */
        Connection data(byte[] bytes, int flags) throws IOException {
            for (int at = 0; at < bytes.length; at += MAX_FRAME_BYTES) {
                int end = Math.min(bytes.length, at + MAX_FRAME_BYTES);
                frame(DATA, end == bytes.length ? flags : 0, stream, Arrays.copyOfRange(bytes, at, end));
            }
            return this;
        }

        /** Cancels the most recently opened stream. */
        Connection reset() throws IOException {
            return frame(RST_STREAM, 0, stream, new byte[] {0, 0, 0, 8});
        }
    }
}
