/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http1;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpRequestDecoder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class Http1InputMeterTest {
    private static final String HEAD = "POST / HTTP/1.1\r\nHost: h\r\n";

    private final ResourcePool pool = ResourcePool.unlimited();
    private final EmbeddedChannel channel = new EmbeddedChannel();

    @BeforeEach
    void buildPipeline() {
        ConnectionAccount account = pool.open(channel.remoteAddress());
        account.start(channel.eventLoop(), () -> {});
        var meter = new Http1InputMeter(account, () -> {});
        var connection = new SimpleChannelInboundHandler<Object>() {
            @Override
            protected void channelRead0(ChannelHandlerContext ctx, Object message) {
                meter.onDequeued(message);
            }
        };
        channel.pipeline().addLast(meter, new HttpRequestDecoder(), meter.messageQueue(), connection);
    }

    @AfterEach
    void close() {
        channel.finishAndReleaseAll();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Content-Length: 2\r\n\r\n{}",
                "Content-Length: 2\r\n\r\n{}\r\n",
                "Transfer-Encoding: chunked\r\n\r\n00000002\r\n{}\r\n0\r\n\r\n",
                "Transfer-Encoding: chunked\r\n\r\n2;a=b\r\n{}\r\n0\r\n\r\n"
            })
    void optional_framing_does_not_accumulate_on_a_persistent_connection(String remainder) {
        for (int i = 0; i < 1000; i++) {
            receive(HEAD + remainder);
        }
        assertThat(pool.used(Resource.HEAP)).isZero();
    }

    @Test
    void incomplete_headers_are_charged() {
        receive(HEAD + "Content-Length: 0\r\n\r\n" + HEAD);
        for (int i = 0; i < 100; i++) {
            receive("a: b\r\n");
        }
        assertThat(pool.used(Resource.HEAP)).isGreaterThanOrEqualTo(100L * ConnectionAccount.HEADER_BYTES);
    }

    private void receive(String text) {
        channel.writeInbound(Unpooled.copiedBuffer(text, US_ASCII));
    }
}
