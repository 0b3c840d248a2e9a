/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.H2Client;
import io.grpc.Status;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests message framing and malformed requests with hand-written HTTP/2 frames. */
class FramingTest {

    private final TestServer port = TestServer.open();
    private H2Client client;

    @BeforeEach
    void connect() throws IOException {
        client = port.rawClient().sendPreface();
    }

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private static byte[] join(byte[]... parts) {
        var joined = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            joined.writeBytes(part);
        }
        return joined.toByteArray();
    }

    private static byte[] gzip(byte[] bytes) throws IOException {
        var out = new ByteArrayOutputStream();
        try (var gzip = new GZIPOutputStream(out)) {
            gzip.write(bytes);
        }
        return out.toByteArray();
    }

    @Test
    void message_split_into_single_bytes_is_reassembled() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary"), false);
        byte[] framed = Bytes.framed(Bytes.of("hello"));
        for (byte b : framed) {
            client.data(1, new byte[] {b}, false);
        }
        assertThat(client.readResponse(1).body()).isEqualTo(framed);
    }

    @Test
    void multiple_messages_in_one_frame_are_split() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Collect"), false);
        byte[] three = join(Bytes.framed(Bytes.of("one")), Bytes.framed(new byte[0]), Bytes.framed(Bytes.of("three")));
        client.data(1, Arrays.copyOf(three, three.length - 2), false);
        client.data(1, Arrays.copyOfRange(three, three.length - 2, three.length), true);
        assertThat(Bytes.text(client.readResponse(1).body())).endsWith("3 8");
    }

    @Test
    void empty_final_data_frame_half_closes() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Collect"), false);
        client.data(1, Bytes.framed(Bytes.of("one")), false).data(1, new byte[0], true);
        assertThat(Bytes.text(client.readResponse(1).body())).endsWith("1 3");
    }

    @Test
    void trailers_half_close() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Collect"), false);
        client.data(1, Bytes.framed(Bytes.of("one")), false);
        client.headers(1, new DefaultHttp2Headers().set("x-trailer", "1"), true);
        assertThat(Bytes.text(client.readResponse(1).body())).endsWith("1 3");
    }

    @Test
    void trailers_of_a_rejected_call_are_ignored() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Nothing"), false);
        client.headers(1, new DefaultHttp2Headers().set("x-trailer", "1"), true);
        assertThat(client.readResponse(1).status()).isEqualTo("12");
        client.call(3, "/test.Echo/Unary", Bytes.of("x"));
        assertThat(client.readResponse(3).status()).isEqualTo("0");
    }

    @Test
    void request_headers_with_end_stream_half_close() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Collect"), true);
        assertThat(Bytes.text(client.readResponse(1).body())).endsWith("0 0");
    }

    @Test
    void half_close_within_a_message_fails_the_call() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Collect"), false);
        client.data(1, Arrays.copyOf(Bytes.framed(Bytes.of("one")), 6), true);
        assertStatus(client.readResponse(1), "13", "unexpected EOF");
    }

    private static void assertStatus(H2Client.Response response, String code, String message) {
        assertThat(response.status()).isEqualTo(code);
        assertThat(response.message()).isEqualTo(message);
    }

    @Test
    void error_without_messages_is_trailers_only() throws Exception {
        client.call(1, "/test.Echo/Fail", Bytes.of("5 not here"));
        H2Client.Frame only = client.await(H2Client.HEADERS);
        assertThat(only.has(H2Client.END_STREAM)).isTrue();
        assertThat(only.headers())
                .isEqualTo(Map.of(
                        ":status", "200",
                        "content-type", "application/grpc",
                        "grpc-status", "5",
                        "grpc-message", "not here"));
    }

    @Test
    void finished_call_is_reset_with_no_error_if_the_client_is_still_sending() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary"), false);
        client.data(1, Bytes.framed(Bytes.of("x")), false);
        assertThat(client.readResponse(1).status()).isEqualTo("0");
        assertThat(client.await(H2Client.RST_STREAM).intAt(0)).isZero();
        client.data(1, new byte[1000], false).data(1, new byte[0], true);
        assertThat(client.sync()).as("nginx fails a call that is reset again").noneMatch(frame -> frame.stream() == 1);
        client.call(3, "/test.Echo/Unary", Bytes.of("y"));
        assertThat(client.readResponse(3).status()).isEqualTo("0");
    }

    @Test
    void compressed_message_without_encoding_fails_the_call() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary"), false);
        client.data(1, Bytes.framed(1, gzip(Bytes.of("x"))), true);
        assertStatus(client.readResponse(1), "13", "grpc: compressed flag set with identity or empty encoding");
    }

    @Test
    void unknown_payload_flag_fails_the_call() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary"), false);
        client.data(1, Bytes.framed(2, Bytes.of("x")), true);
        assertStatus(client.readResponse(1), "13", "grpc: received unexpected payload format 2");
    }

    @Test
    void unknown_encoding_is_rejected_with_the_supported_encodings() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary").set("grpc-encoding", "snappy"), false);
        client.data(1, Bytes.framed(Bytes.of("x")), true);
        H2Client.Response response = client.readResponse(1);
        assertStatus(response, "12", "grpc: Decompressor is not installed for grpc-encoding \"snappy\"");
        assertThat(response.headers()).containsEntry("grpc-accept-encoding", "gzip,identity");
    }

    @Test
    void only_large_responses_to_a_gzip_request_are_compressed() throws Exception {
        byte[] large = Bytes.of("compress me ".repeat(100));
        client.headers(1, H2Client.grpc("/test.Echo/Bidi").set("grpc-encoding", "gzip"), false);
        client.data(1, join(Bytes.framed(1, gzip(large)), Bytes.framed(Bytes.of("small"))), true);
        H2Client.Response response = client.readResponse(1);
        assertThat(response.headers()).containsEntry("grpc-encoding", "gzip");
        assertThat(response.body()[0]).isEqualTo((byte) 1);
        assertThat(response.body().length).isLessThan(large.length / 4);
        assertThat(response.body()).endsWith(Bytes.framed(Bytes.of("small")));
    }

    @Test
    void invalid_gzip_data_fails_the_call() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary").set("grpc-encoding", "gzip"), false);
        client.data(1, Bytes.framed(1, Bytes.of("not compressed at all")), true);
        H2Client.Response response = client.readResponse(1);
        assertThat(response.status()).isEqualTo("13");
        assertThat(response.message()).startsWith("grpc: failed to decompress the received message");
    }

    @Test
    void decompression_stops_at_the_maximum_message_size() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary").set("grpc-encoding", "gzip"), false);
        client.data(1, Bytes.framed(1, gzip(new byte[10 << 20])), true);
        assertStatus(client.readResponse(1), "8", "grpc: received message after decompression larger than max 2097152");
    }

    @Test
    void oversized_message_is_rejected_by_its_prefix() throws Exception {
        int max = WireLimits.defaults().maxMessageBytes();
        client.headers(1, H2Client.grpc("/test.Echo/Collect"), false);
        client.data(1, Arrays.copyOf(Bytes.framed(new byte[max + 1]), 5), false);
        assertStatus(client.readResponse(1), "8", "grpc: received message larger than max (2097153 vs. 2097152)");
    }

    @Test
    void server_enforces_the_deadline() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Hang").set("grpc-timeout", "50m"), true);
        assertStatus(client.readResponse(1), "4", "context deadline exceeded");
        assertThat(port.echo.cancels.take().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED);
    }

    @Test
    void malformed_timeout_is_rejected() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Hang").set("grpc-timeout", "soon"), true);
        H2Client.Response response = client.readResponse(1);
        assertStatus(response, "13", "malformed grpc-timeout: \"soon\"");
        assertThat(response.headers()).containsEntry(":status", "400");
    }

    @Test
    void grpc_method_rejects_other_content_types() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary").set("content-type", "application/json"), true);
        H2Client.Response response = client.readResponse(1);
        assertStatus(response, "3", "invalid gRPC request content-type \"application/json\"");
        assertThat(response.headers()).containsEntry(":status", "415");
    }

    @Test
    void grpc_requires_post() throws Exception {
        client.headers(1, H2Client.grpc("/test.Echo/Unary").method("PUT"), true);
        H2Client.Response response = client.readResponse(1);
        assertStatus(response, "13", "Received a HEADERS frame with :method \"PUT\" which should be POST");
        assertThat(response.headers()).containsEntry(":status", "405");
    }

    @Test
    void content_type_with_a_suffix_is_accepted() throws Exception {
        int stream = 1;
        for (String type : new String[] {"application/grpc+proto", "application/grpc;x=y", "Application/GRPC"}) {
            client.headers(stream, H2Client.grpc("/test.Echo/Unary").set("content-type", type), false);
            client.data(stream, Bytes.framed(Bytes.of("x")), true);
            assertThat(client.readResponse(stream).status()).isEqualTo("0");
            stream += 2;
        }
    }

    @Test
    void path_without_a_method_is_rejected() throws Exception {
        client.headers(1, H2Client.grpc("nonsense"), true);
        assertStatus(client.readResponse(1), "12", "malformed method name: \"nonsense\"");
    }
}
