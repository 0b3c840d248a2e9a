/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.gateway;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.nightjar.integration.support.driver.ServerHttp;
import io.grpc.Status;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Sends raw HTTP requests of the form {@code METHOD PATH BODY} and renders the status and JSON of the response as
 * script lines. White space is normalized and server-specific values are masked. Not thread-safe.
 */
final class GatewayClient {
    private static final Gson GSON = new GsonBuilder().disableHtmlEscaping().create();

    /** Fields whose values differ between servers; only their presence is compared. */
    private static final Set<String> MASKED_FIELDS = Set.of(
            "dbSize", "dbSizeInUse", "raftIndex", "raftTerm", "raftAppliedIndex", "hash", "peerURLs", "clientURLs");

    private static final JsonElement MASK = new JsonPrimitive("…");

    /** Matches member and cluster IDs; revisions have fewer digits. */
    private static final Pattern ID = Pattern.compile("[0-9]{15,}");

    private final String endpoint;

    GatewayClient(String endpoint) {
        this.endpoint = endpoint;
    }

    List<String> send(String line) {
        String[] parts = line.split(" ", 3);
        HttpResponse<String> response = ServerHttp.send(endpoint, parts[0], parts[1], parts.length < 3 ? "" : parts[2]);
        List<String> lines = new ArrayList<>();
        lines.add("= " + response.statusCode() + " "
                + response.headers().firstValue("content-type").orElse("-"));
        response.body().lines().forEach(json -> lines.add("= " + normalize(json)));
        return lines;
    }

    private static String normalize(String json) {
        return json.startsWith("{") ? GSON.toJson(mask(JsonParser.parseString(json))) : json;
    }

    /** Returns whether this is a JSON parse error, whose text depends on the parser. */
    private static boolean isParseError(JsonObject object) {
        return object.has("message")
                && object.get("code").getAsInt() == Status.Code.INVALID_ARGUMENT.value()
                && !object.get("message").getAsString().startsWith("etcdserver: ");
    }

    private static JsonElement mask(JsonElement element) {
        if (element instanceof JsonArray array) {
            JsonArray copy = new JsonArray();
            array.forEach(item -> copy.add(mask(item)));
            return copy;
        }
        if (element instanceof JsonObject object) {
            return isHeader(object)
                    ? new JsonPrimitive("@"
                            + (object.has("revision") ? object.get("revision").getAsString() : ""))
                    : maskFields(object);
        }
        return ID.matcher(element.getAsString()).matches() ? MASK : element;
    }

    private static JsonObject maskFields(JsonObject object) {
        JsonObject copy = new JsonObject();
        object.entrySet().forEach(field -> {
            boolean isMasked = MASKED_FIELDS.contains(field.getKey())
                    || (field.getKey().equals("message") && isParseError(object));
            copy.add(field.getKey(), isMasked ? MASK : mask(field.getValue()));
        });
        return copy;
    }

    private static boolean isHeader(JsonObject object) {
        return object.has("cluster_id") && object.has("member_id") && object.has("raft_term");
    }
}
