/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.google.common.primitives.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Fuzzes the WebSocket handshake, frames, and the JSON messages in them. */
final class WebSocketTarget implements FuzzTarget {
    private static final int FIN = 0x80;
    private static final int CONTINUATION = 0;
    private static final int TEXT = 1;
    private static final int BINARY = 2;
    private static final int CLOSE = 8;
    private static final int PING = 9;
    private static final int PONG = 10;
    private static final String WATCH = "/v3/watch";

    private enum Mode {
        /** The payload is the {@link Template} of one text message. */
        MESSAGE,
        /** The payload follows the handshake. */
        FRAMES,
        /** The payload is the handshake. A valid message is sent after it. */
        HANDSHAKE
    }

    private final FuzzedServer server = new FuzzedServer();

    @Override
    public List<byte[]> seeds() {
        List<byte[]> seeds = new ArrayList<>(JsonSamples.seeds(Mode.MESSAGE));
        int watch = JsonSamples.PATHS.indexOf(WATCH);
        Stream.of(
                        Bytes.concat(
                                frame(TEXT, Template.text("{\"create_request\":")),
                                frame(FIN | PING, Template.text("ping")),
                                frame(FIN | CONTINUATION, Template.text("{\"key\":\"aw==\"}}")),
                                frame(FIN | BINARY, Template.text("{\"cancel_request\":{}}{\"progress_request\":{}}"))),
                        frame(FIN | TEXT, JsonSamples.valid(WATCH)),
                        Bytes.concat(frame(FIN | PONG, new byte[1]), frame(FIN | CLOSE, new byte[] {3, (byte) 0xe8})),
                        header(FIN | TEXT, 2L * Samples.MAX_MESSAGE_BYTES),
                        header(FIN | BINARY, Long.MAX_VALUE))
                .forEach(frames -> seeds.add(Input.of(Mode.FRAMES, watch, frames)));
        seeds.add(Input.of(Mode.HANDSHAKE, watch, handshake(WATCH, "Sec-WebSocket-Protocol: Bearer, a.1\r\n")));
        seeds.add(Input.of(Mode.HANDSHAKE, watch, handshake(WATCH, "Origin: http://a\r\nContent-Length: 0\r\n")));
        return seeds;
    }

    @Override
    public void checkValidRequest() throws IOException {
        byte[] create = frame(FIN | TEXT, JsonSamples.valid(WATCH));
        try (var connection = server.connectAsClient()) {
            connection.expect(handshake(WATCH, ""), "101 Switching Protocols");
            connection.expect(create, "\"created\":true");
        }
    }

    @Override
    public void prepare(boolean reset) throws Exception {
        server.prepare(reset);
    }

    @Override
    public Traffic run(byte[] bytes) throws IOException {
        Input input = Input.parse(bytes);
        Mode mode = input.mode(Mode.values());
        String path = input.select(JsonSamples.PATHS);
        byte[] handshake = mode == Mode.HANDSHAKE ? input.payload() : handshake(path, "");
        byte[] frames = switch (mode) {
            case MESSAGE -> frame(FIN | TEXT, JsonSamples.body(path, input.payload()));
            case FRAMES -> input.payload();
            case HANDSHAKE -> frame(FIN | TEXT, JsonSamples.valid(path));
        };
        long responseBytes = server.sendAsClient(handshake, frames);
        int requests = 1
                + (mode == Mode.HANDSHAKE
                        ? input.count("HTTP/") + JsonSamples.streamedRequests(handshake)
                        : JsonSamples.streamedRequests(path, frames));
        return new Traffic(handshake.length + frames.length + responseBytes, requests);
    }

    private static byte[] handshake(String path, String moreHeaders) {
        return Template.text("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                + "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                + "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n" + moreHeaders + "\r\n");
    }

    private static byte[] frame(int firstByte, byte[] payload) {
        return Bytes.concat(header(firstByte, payload.length), payload);
    }

    /** Encodes a frame header. The masking key is zero, so the payload needs no masking. */
    private static byte[] header(int firstByte, long length) {
        int masked = 0x80;
        ByteBuf header = Unpooled.buffer().writeByte(firstByte);
        if (length < 126) {
            header.writeByte(masked | (int) length);
        } else if (length <= 0xffff) {
            header.writeByte(masked | 126).writeShort((int) length);
        } else {
            header.writeByte(masked | 127).writeLong(length);
        }
        return ByteBufUtil.getBytes(header.writeInt(0));
    }

    @Override
    public void close() {
        server.close();
    }
}
