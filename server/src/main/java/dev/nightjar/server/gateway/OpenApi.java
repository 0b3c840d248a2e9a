/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Generates the OpenAPI 3.1 document of the gateway. */
final class OpenApi {

    private static final String SCHEMAS = "#/components/schemas/";

    /** Generated on first use, which blocks an event loop for a few milliseconds. */
    static final String DOCUMENT = generate();

    private OpenApi() {}

    private static String generate() {
        Map<String, JsonObject> schemas = new TreeMap<>();
        schemas.put("Error", error());
        JsonObject paths = new JsonObject();
        Route.METHODS.forEach((path, method) -> paths.add(path, object("post", operation(path, method, schemas))));
        JsonObject info = new JsonObject();
        info.addProperty("title", "Nightjar JSON gateway");
        info.addProperty("version", "3.7");
        info.addProperty(
                "description",
                "Keys and values are base64-encoded. 64-bit integers are strings in responses, and strings or numbers in"
                        + " requests. Fields with default values are omitted.");
        JsonObject components = new JsonObject();
        schemas.forEach(components::add);
        JsonObject document = new JsonObject();
        document.addProperty("openapi", "3.1.0");
        document.add("info", info);
        document.add("paths", paths);
        document.add("components", object("schemas", components));
        return new GsonBuilder()
                        .setPrettyPrinting()
                        .disableHtmlEscaping()
                        .create()
                        .toJson(document) + "\n";
    }

    private static JsonObject object(String name, JsonObject value) {
        JsonObject object = new JsonObject();
        object.add(name, value);
        return object;
    }

    private static JsonObject operation(String path, MethodDescriptor<?, ?> method, Map<String, JsonObject> schemas) {
        var schema = (ProtoMethodDescriptorSupplier) Objects.requireNonNull(method.getSchemaDescriptor());
        var descriptor = schema.getMethodDescriptor();
        boolean clientStreaming = !method.getType().clientSendsOneMessage();
        boolean serverStreaming = !method.getType().serverSendsOneMessage();
        JsonObject response = reference(descriptor.getOutputType(), schemas);
        JsonObject operation = new JsonObject();
        operation.addProperty("operationId", path.substring("/v3/".length()).replace('/', '_'));
        operation.addProperty("summary", method.getFullMethodName());
        operation.add(
                "requestBody",
                content(
                        clientStreaming ? "A stream of request objects" : "The request object",
                        reference(descriptor.getInputType(), schemas)));
        JsonObject responses = new JsonObject();
        responses.add(
                "200",
                serverStreaming
                        ? content("A stream of response objects, one per line", field("result", response))
                        : content("The response object", response));
        JsonObject error = schema("Error");
        responses.add("default", content("An error", serverStreaming ? field("error", error) : error));
        operation.add("responses", responses);
        return operation;
    }

    private static JsonObject content(String description, JsonObject schema) {
        JsonObject content = new JsonObject();
        content.addProperty("description", description);
        content.add("content", object("application/json", object("schema", schema)));
        return content;
    }

    private static JsonObject field(String name, JsonObject schema) {
        JsonObject type = type("object", null);
        type.add("properties", object(name, schema));
        return type;
    }

    private static JsonObject error() {
        JsonObject properties = new JsonObject();
        properties.add("code", type("integer", null));
        properties.add("message", type("string", null));
        JsonObject error = type("object", null);
        error.addProperty("description", "An error with its gRPC status code");
        error.add("properties", properties);
        return error;
    }

    private static JsonObject schema(String name) {
        JsonObject reference = new JsonObject();
        reference.addProperty("$ref", SCHEMAS + name);
        return reference;
    }

    /** Returns a reference to a message's schema, and adds the schema if it is new. */
    private static JsonObject reference(Descriptor message, Map<String, JsonObject> schemas) {
        String name = message.getFullName();
        if (!schemas.containsKey(name)) {
            JsonObject schema = type("object", null);
            schemas.put(name, schema);
            JsonObject properties = new JsonObject();
            for (FieldDescriptor field : message.getFields()) {
                properties.add(field.getName(), property(field, schemas));
            }
            schema.add("properties", properties);
        }
        return schema(name);
    }

    private static JsonObject property(FieldDescriptor field, Map<String, JsonObject> schemas) {
        JsonObject value = value(field, schemas);
        if (!field.isRepeated()) {
            return value;
        }
        JsonObject array = type("array", null);
        array.add("items", value);
        return array;
    }

    private static JsonObject value(FieldDescriptor field, Map<String, JsonObject> schemas) {
        return switch (field.getType()) {
            case MESSAGE, GROUP -> reference(field.getMessageType(), schemas);
            case ENUM -> {
                JsonArray names = new JsonArray();
                for (EnumValueDescriptor name : field.getEnumType().getValues()) {
                    names.add(name.getName());
                }
                JsonObject type = type("string", null);
                type.add("enum", names);
                yield type;
            }
            case BYTES -> type("string", "byte");
            case STRING -> type("string", null);
            case BOOL -> type("boolean", null);
            case INT64, SINT64, SFIXED64 -> type("string", "int64");
            case UINT64, FIXED64 -> type("string", "uint64");
            case INT32, SINT32, SFIXED32, UINT32, FIXED32 -> type("integer", null);
            case FLOAT, DOUBLE -> type("number", null);
        };
    }

    private static JsonObject type(String name, @Nullable String format) {
        JsonObject type = new JsonObject();
        type.addProperty("type", name);
        if (format != null) {
            type.addProperty("format", format);
        }
        return type;
    }
}
