/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The limits on JSON requests follow the flags that limit protobuf requests. */
@OnEveryServer
class GatewayLimitsTest {
    /** Their JSON is over twice the maximum message size, and has over 100,000 values. */
    private static final int OPERATIONS = 16_384;

    @RegisterExtension
    final FreshServer fresh;

    GatewayLimitsTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--max-txn-ops=100000", "--max-request-bytes=400000").local();
    }

    @Test
    void max_txn_ops_admits_a_large_json_transaction() {
        String compares = list("{\"key\": \"%s\", \"target\": \"MOD\", \"result\": \"LESS\", \"mod_revision\": \"2\"}");
        String puts = list("{\"request_put\": {\"key\": \"%s\", \"value\": \"\"}}");

        HttpResponse<String> response = ServerHttp.send(
                fresh.server().endpoint(),
                "POST",
                "/v3/kv/txn",
                "{\"compare\":" + compares + ",\"success\":" + puts + "}");

        assertThat(response.body()).contains("\"succeeded\":true");
        assertThat(fresh.api().revision()).isEqualTo(2);
    }

    @Test
    void values_beyond_any_valid_transaction_are_rejected() {
        assumeTrue(fresh.kind().isNightjar(), "etcd has no such limit");
        String padding = "{\"unknown\":[" + "0,".repeat(1_000_000) + "0]}";

        HttpResponse<String> response = ServerHttp.send(fresh.server().endpoint(), "POST", "/v3/kv/txn", padding);

        assertThat(response.statusCode()).isEqualTo(429);
        assertThat(response.body()).contains("values in JSON");
    }

    private static String list(String template) {
        return IntStream.range(0, OPERATIONS)
                .mapToObj(i -> ByteBuffer.allocate(2).putShort((short) i).array())
                .map(key -> template.replace("%s", Base64.getEncoder().encodeToString(key)))
                .collect(Collectors.joining(", ", "[", "]"));
    }
}
