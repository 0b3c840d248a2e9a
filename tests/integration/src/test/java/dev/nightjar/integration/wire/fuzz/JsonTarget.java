/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.google.common.primitives.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Fuzzes HTTP/1.1, the JSON gateway, and the other HTTP endpoints of the client port. */
final class JsonTarget implements FuzzTarget {
    private enum Mode {
        /** The payload is the {@link Template} of a request body. */
        BODY,
        /** The payload is sent on the connection as is. */
        CONNECTION
    }

    private final FuzzedServer server = new FuzzedServer();

    @Override
    public List<byte[]> seeds() {
        List<byte[]> seeds = new ArrayList<>(JsonSamples.seeds(Mode.BODY));
        String host = " HTTP/1.1\r\nHost: localhost\r\n";
        String range = "POST /v3/kv/range" + host;
        Stream.of(
                        "GET /version" + host + "\r\nGET /health?serializable=true&exclude=NOSPACE" + host + "\r\n",
                        "GET /readyz?verbose&exclude=%61" + host + "\r\nHEAD /livez/serializable_read" + host + "\r\n",
                        "GET /metrics?name[]=go_goroutines" + host + "Accept-Encoding: gzip\r\n\r\n",
                        "GET http://localhost/debug/vars HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
                        "GET /nightjar/v1/subscribe?prefix=%ff&key=a&range_end=%00&prev_kv&encoding=text&token=a.1"
                                + host + "Last-Event-ID: 1\r\n\r\n",
                        "OPTIONS /v3/kv/put" + host + "Origin: http://a\r\n\r\n",
                        range
                                + "Transfer-Encoding: chunked\r\n\r\n7;a=b\r\n{\"key\":\r\n7\r\n\"aw==\"}\r\n0\r\nA: b\r\n\r\n",
                        range + "Expect: 100-continue\r\nGrpc-Timeout: 5S\r\nGrpc-Metadata-Hasleader: true\r\n"
                                + "Authorization: a.1\r\nContent-Length: 14\r\n\r\n{\"key\":\"aw==\"}",
                        range + "Content-Length: 2000000000\r\n\r\n{",
                        range + "Transfer-Encoding: chunked\r\n\r\n3fffff\r\n{")
                .forEach(text -> seeds.add(Input.of(Mode.CONNECTION, 0, Template.text(text))));
        return seeds;
    }

    @Override
    public void checkValidRequest() throws IOException {
        byte[] request = post("/v3/kv/put", JsonSamples.valid("/v3/kv/put"));
        try (var connection = server.connectAsClient()) {
            connection.expect(request, "\"revision\":\"2\"");
        }
    }

    @Override
    public void prepare(boolean reset) throws Exception {
        server.prepare(reset);
    }

    @Override
    public Traffic run(byte[] bytes) throws IOException {
        Input input = Input.parse(bytes);
        if (input.mode(Mode.values()) == Mode.CONNECTION) {
            long responseBytes = server.sendAsClient(input.payload());
            int requests = 1 + input.count("HTTP/") + JsonSamples.streamedRequests(input.payload());
            return new Traffic(input.payload().length + responseBytes, requests);
        }
        String path = input.select(JsonSamples.PATHS);
        byte[] request = post(path, JsonSamples.body(path, input.payload()));
        int requests = 1 + JsonSamples.streamedRequests(path, request);
        return new Traffic(request.length + server.sendAsClient(request), requests);
    }

    private static byte[] post(String path, byte[] body) {
        String head = "POST " + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + body.length + "\r\n\r\n";
        return Bytes.concat(Template.text(head), body);
    }

    @Override
    public void close() {
        server.close();
    }
}
