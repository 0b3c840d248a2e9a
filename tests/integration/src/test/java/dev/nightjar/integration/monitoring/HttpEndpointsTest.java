/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.monitoring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The health, probe and version endpoints respond like etcd's. Each expected line is one request and its response. */
@OnEveryServer
class HttpEndpointsTest {
    private static final String CORS_HEADER = "access-control-allow-origin";

    @RegisterExtension
    final FreshServer fresh;

    HttpEndpointsTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--cors=*");
    }

    /**
     * Returns status, content type, allowed method and body as one line. Body lines are sorted because etcd's order is
     * random.
     */
    private String send(HttpClient client, String request) throws Exception {
        String[] parts = request.split(" ", -1);
        HttpResponse<String> response = client.send(
                HttpRequest.newBuilder(URI.create("http://" + fresh.server().endpoint() + parts[1]))
                        .method(parts[0], HttpRequest.BodyPublishers.noBody())
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        assertThat(response.headers().firstValue(CORS_HEADER)).as(request).contains("*");
        assertThat(response.headers().firstValue("date"))
                .as(request)
                .get()
                .asString()
                .endsWith(" GMT");
        String body = Arrays.stream(response.body().split("\n", -1)).sorted().collect(Collectors.joining("|"));
        return request + ": " + response.statusCode() + " "
                + response.headers().firstValue("content-type").orElse("").replace("; charset=utf-8", "")
                + response.headers().firstValue("allow").map(" allow "::concat).orElse("") + " " + body + "\n";
    }

    private void assertResponses(String expected) throws Exception {
        StringBuilder responses = new StringBuilder();
        try (HttpClient client =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            for (String line : expected.lines().toList()) {
                responses.append(send(client, line.substring(0, line.indexOf(": "))));
            }
        }
        assertThat(responses.toString()).isEqualTo(expected);
    }

    @Test
    void healthy_server_responds_like_etcd() throws Exception {
        assertResponses("""
                GET /health: 200 text/plain {"health":"true","reason":""}
                GET /health?serializable=true&exclude=NOSPACE: 200 text/plain {"health":"true","reason":""}
                POST /health: 405 text/plain allow GET |Method Not Allowed
                GET /livez: 200 text/plain |ok
                GET /readyz: 200 text/plain |ok
                GET /readyz?verbose: 200 text/plain |[+]data_corruption ok|[+]linearizable_read ok|[+]non_learner ok|\
                [+]serializable_read ok|ok
                GET /livez/serializable_read?verbose: 200 text/plain |[+]serializable_read ok|ok
                POST /readyz: 405 text/plain allow GET |Method Not Allowed
                GET /version: 200 application/json {"etcdserver":"3.7.3","etcdcluster":"3.7.0","storage":"3.7.0"}
                PUT /version: 405 text/plain allow GET |Method Not Allowed
                GET /: 404 text/plain |404 page not found
                GET /health/: 404 text/plain |404 page not found
                """);
    }

    @Test
    void alarm_fails_health_and_readyz_but_not_livez() throws Exception {
        var _ = fresh.api()
                .maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmAction.ACTIVATE)
                        .setAlarm(AlarmType.CORRUPT)
                        .build());
        assertResponses("""
                GET /health: 503 text/plain |{"health":"false","reason":"ALARM CORRUPT"}
                GET /health?exclude=CORRUPT: 200 text/plain {"health":"true","reason":""}
                GET /livez: 200 text/plain |ok
                GET /readyz: 503 text/plain ||[+]linearizable_read ok|[+]non_learner ok|[+]serializable_read ok|\
                [-]data_corruption failed: alarm activated: CORRUPT
                GET /readyz?exclude=data_corruption: 200 text/plain |ok
                """);
    }
}
