/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HashKvHandlerTest {
    private final HashKvHandler handler = new HashKvHandler(
            "cdf818194e3a8c32",
            () -> 9,
            HashKvHandlerTest::hash,
            exchange -> Response.text(200, "another page").send(exchange));

    private static CompletableFuture<KvHash> hash(long revision) {
        if (revision == 1) {
            return CompletableFuture.failedFuture(new RevisionCompactedException(2));
        }
        return revision == 10
                ? CompletableFuture.failedFuture(new FutureRevisionException())
                : CompletableFuture.completedFuture(new KvHash(-1, 2, revision == 0 ? 9 : revision));
    }

    @ParameterizedTest
    @CsvSource({"3, 3", "0, 9"})
    void returns_the_hash_up_to_the_requested_revision(long requested, long revision) {
        Response response = handler.process(requested == 0 ? "{}" : "{\"revision\":" + requested + "}")
                .join();
        assertThat(response.status()).isEqualTo(200);
        assertThat(new String(response.body(), StandardCharsets.UTF_8))
                .isEqualTo("{\"header\":{\"revision\":9},\"hash\":4294967295,\"compact_revision\":2,\"hash_revision\":"
                        + revision + "}");
    }

    @ParameterizedTest
    @CsvSource(
            quoteCharacter = '~',
            value = {
                "{\"revision\":1}, mvcc: required revision has been compacted",
                "{\"revision\":10}, mvcc: required revision is a future revision",
                "{\"revision\":{}}, error unmarshalling request",
                "[], error unmarshalling request",
                "nonsense, error unmarshalling request",
                "~~, error unmarshalling request"
            })
    void invalid_request_is_rejected_with_the_reason(String body, String reason) {
        Response response = handler.process(body).join();
        assertThat(response.status()).isEqualTo(400);
        assertThat(new String(response.body(), StandardCharsets.UTF_8)).isEqualTo(reason + "\n");
    }

    private int status(String method, String path, String clusterId) {
        FakeExchange exchange = new FakeExchange(method, path);
        exchange.requestHeader("x-etcd-cluster-id", clusterId);
        handler.handle(exchange);
        return exchange.status();
    }

    @Test
    void wrong_method_or_cluster_is_rejected_and_other_paths_are_delegated() {
        assertThat(status("POST", "/members/hashkv", "")).isEqualTo(405);
        assertThat(status("GET", "/members/hashkv", "1")).isEqualTo(412);
        assertThat(status("GET", "/members", "1")).isEqualTo(200);
    }
}
