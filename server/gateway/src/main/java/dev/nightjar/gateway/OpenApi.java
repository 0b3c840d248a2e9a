/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Generates the OpenAPI 3.1 document of the gateway. */
final class OpenApi {
    /** Generated on first use, which blocks an event loop for a few milliseconds. */
    static final String DOCUMENT = new OpenApi().generate();

    /** The schemas of all messages referenced so far, by full name. */
    private final Map<String, Object> schemas = new TreeMap<>();

    private OpenApi() {}

    private String generate() {
        Object errorFields = object("code", type("integer"), "message", type("string"));
        schemas.put(
                "Error",
                object(
                        "type",
                        "object",
                        "description",
                        "An error with its gRPC status code",
                        "properties",
                        errorFields));
        Map<String, Object> paths = new LinkedHashMap<>();
        Route.METHODS.forEach((path, method) -> paths.put(path, object("post", operation(path, method))));

        paths.put(SubscribeQuery.PATH, object("get", subscribeOperation()));
        String description =
                "Keys and values are base64-encoded. 64-bit integers are strings in responses, and strings or"
                        + " numbers in requests. Fields with default values are omitted.";
        Object info = object("title", "Nightjar JSON gateway", "version", "3.7", "description", description);
        Object document =
                object("openapi", "3.1.0", "info", info, "paths", paths, "components", object("schemas", schemas));
        Gson gson = new GsonBuilder().setPrettyPrinting().disableHtmlEscaping().create();
        return gson.toJson(document) + "\n";
    }

    private Object operation(String path, MethodDescriptor<?, ?> method) {
        var supplier = (ProtoMethodDescriptorSupplier) Objects.requireNonNull(method.getSchemaDescriptor());
        Object request = message(supplier.getMethodDescriptor().getInputType());
        Object response = message(supplier.getMethodDescriptor().getOutputType());
        Object error = reference("Error");

        boolean unaryRequest = method.getType().clientSendsOneMessage();
        Object requestBody = body(unaryRequest ? "The request object" : "A stream of request objects", request);
        Object responses = method.getType().serverSendsOneMessage()
                ? object("200", body("The response object", response), "default", body("An error", error))
                : object(
                        "200",
                        body("A stream of response objects, one per line", wrap("result", response)),
                        "default",
                        body("An error", wrap("error", error)));
        String id = path.replaceFirst("^/(v3|nightjar/v1)/", "").replace('/', '_');
        String summary = method.getFullMethodName();
        return object("operationId", id, "summary", summary, "requestBody", requestBody, "responses", responses);
    }

    private Object subscribeOperation() {
        Object strings = object("type", "array", "items", type("string"));
        List<Object> parameters = List.of(
                parameter("prefix", strings),
                parameter("key", strings),
                parameter("range_end", type("string")),
                parameter("keys_only", type("boolean")),
                parameter("prev_kv", type("boolean")),
                parameter("times", type("boolean")),
                parameter("authors", type("boolean")),
                parameter("resume_token", type("string")),
                parameter("bookmark_interval_ms", type("integer")),
                parameter("changes_after", type("integer")),
                parameter("encoding", object("type", "string", "enum", List.of("base64", "text"))),
                parameter("token", type("string")),
                object("name", SubscribeQuery.LAST_EVENT_ID, "in", "header", "schema", type("string")));
        Object content =
                object(EventStreamFormat.CONTENT_TYPE, object("schema", message(SubscribeResponse.getDescriptor())));
        Object events = object(
                "description", "Server-Sent Events, each with one response object as its data", "content", content);
        Object responses = object("200", events, "default", body("An error", reference("Error")));
        String summary = SubscriptionGrpc.getSubscribeMethod().getFullMethodName();
        return object("operationId", "subscribe", "summary", summary, "parameters", parameters, "responses", responses);
    }

    private static Object parameter(String name, Object schema) {
        return object("name", name, "in", "query", "schema", schema);
    }

    /** Returns a reference to a message's schema, and adds the schema if it is new. */
    private Object message(Descriptor message) {
        String name = message.getFullName();
        if (!schemas.containsKey(name)) {
            Map<String, Object> properties = new LinkedHashMap<>();
            // Registered before its fields, because messages can be recursive.
            schemas.put(name, object("type", "object", "properties", properties));
            for (FieldDescriptor field : message.getFields()) {
                Object value = value(field);
                properties.put(field.getName(), field.isRepeated() ? object("type", "array", "items", value) : value);
            }
        }
        return reference(name);
    }

    private Object value(FieldDescriptor field) {
        return switch (field.getType()) {
            case MESSAGE, GROUP -> message(field.getMessageType());
            case ENUM -> {
                List<String> names = field.getEnumType().getValues().stream()
                        .map(EnumValueDescriptor::getName)
                        .toList();
                yield object("type", "string", "enum", names);
            }
            case BYTES -> object("type", "string", "format", "byte");
            case STRING -> type("string");
            case BOOL -> type("boolean");
            case INT64, SINT64, SFIXED64 -> object("type", "string", "format", "int64");
            case UINT64, FIXED64 -> object("type", "string", "format", "uint64");
            case INT32, SINT32, SFIXED32, UINT32, FIXED32 -> type("integer");
            case FLOAT, DOUBLE -> type("number");
        };
    }

    private static Object body(String description, Object schema) {
        return object("description", description, "content", object("application/json", object("schema", schema)));
    }

    private static Object wrap(String field, Object schema) {
        return object("type", "object", "properties", object(field, schema));
    }

    private static Object reference(String name) {
        return object("$ref", "#/components/schemas/" + name);
    }

    private static Object type(String name) {
        return object("type", name);
    }

    /** Builds a JSON object from alternating names and values, preserving their order. */
    private static Object object(Object... members) {
        Map<Object, Object> object = new LinkedHashMap<>();
        for (int i = 0; i < members.length; i += 2) {
            object.put(members[i], members[i + 1]);
        }
        return object;
    }
}
