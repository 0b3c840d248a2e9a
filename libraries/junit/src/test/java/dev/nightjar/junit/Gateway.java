/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A client of the JSON gateway, which reaches the whole API and never retries. Requests use ' for ". */
record Gateway(URI endpoint, String token) {
    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    static Gateway of(ClusterMember member) {
        return new Gateway(member.endpoint(), "");
    }

    Gateway login(String user, String password) {
        String response = call("auth/authenticate", "{'name':'" + user + "','password':'" + password + "'}");
        return new Gateway(endpoint, field(response, "token"));
    }

    /** Returns the body of a successful response. */
    String call(String path, String json) {
        HttpResponse<String> response = Jetcd.await(send(path, json));
        assertThat(response.statusCode()).as("%s: %s", path, response.body()).isEqualTo(200);
        return response.body();
    }

    /** Returns the body of an error response. */
    String fail(String path, String json) {
        HttpResponse<String> response = Jetcd.await(send(path, json));
        assertThat(response.statusCode()).as("%s: %s", path, response.body()).isNotEqualTo(200);
        return response.body();
    }

    CompletableFuture<HttpResponse<String>> send(String path, String json) {
        HttpRequest.Builder request = HttpRequest.newBuilder(endpoint.resolve("/v3/" + path))
                .POST(HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')));
        if (!token.isEmpty()) {
            request.header("Authorization", token);
        }
        return HTTP.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    String memberId() {
        return field(call("maintenance/status", "{}"), "member_id");
    }

    /** Returns the member list without the response header. */
    String members() {
        String response = call("cluster/member/list", "{'linearizable':true}");
        return response.substring(response.indexOf("\"members\""));
    }

    /** Returns the first string with the given name. */
    static String field(String json, String name) {
        Matcher matcher = Pattern.compile("\"" + name + "\":\"([^\"]*)\"").matcher(json);
        assertThat(matcher.find()).as("%s in %s", name, json).isTrue();
        return matcher.group(1);
    }
}
