/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.mvcc.FutureRevisionException;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.core.mvcc.RevisionCompactedException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HashPageTest {
    private final HashPage page = new HashPage(
            "cdf818194e3a8c32",
            () -> 9,
            HashPageTest::hash,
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
    void the_hash_up_to_a_revision_is_told(long asked, long revision) {
        Response reply =
                page.answer(asked == 0 ? "{}" : "{\"revision\":" + asked + "}").join();
        assertThat(reply.status()).isEqualTo(200);
        assertThat(new String(reply.body(), StandardCharsets.UTF_8))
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
    void what_cannot_be_told_is_refused_with_the_reason(String question, String reason) {
        Response reply = page.answer(question).join();
        assertThat(reply.status()).isEqualTo(400);
        assertThat(new String(reply.body(), StandardCharsets.UTF_8)).isEqualTo(reason + "\n");
    }

    private int status(String method, String path, String clusterId) {
        Answer answer = new Answer(method, path);
        answer.requestHeader("x-etcd-cluster-id", clusterId);
        page.handle(answer);
        return answer.status();
    }

    @Test
    void other_methods_clusters_and_paths_get_no_hash() {
        assertThat(status("POST", "/members/hashkv", "")).isEqualTo(405);
        assertThat(status("GET", "/members/hashkv", "1")).isEqualTo(412);
        assertThat(status("GET", "/members", "1")).isEqualTo(200);
    }
}
