/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import com.google.common.primitives.Bytes;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import dev.nightjar.integration.support.driver.ToolCache;
import dev.nightjar.proto.etcdserverpb.AuthProto;
import dev.nightjar.proto.etcdserverpb.ClusterProto;
import dev.nightjar.proto.etcdserverpb.KvProto;
import dev.nightjar.proto.etcdserverpb.LeaseProto;
import dev.nightjar.proto.etcdserverpb.MaintenanceProto;
import dev.nightjar.proto.etcdserverpb.WatchProto;
import dev.nightjar.proto.v1.AdminProto;
import dev.nightjar.proto.v1.HistoryProto;
import dev.nightjar.proto.v1.KeysProto;
import dev.nightjar.proto.v1.SubscriptionProto;
import dev.nightjar.proto.v3electionpb.ElectionProto;
import dev.nightjar.proto.v3lockpb.LockProto;
import io.grpc.health.v1.HealthProto;
import io.grpc.reflection.v1.ServerReflectionProto;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The methods of the API and sample requests for them: valid messages, and {@link Template}s of messages that are
 * expensive to parse.
 */
final class Samples {
    static final List<MethodDescriptor> METHODS = Stream.of(
                    KvProto.getDescriptor(),
                    WatchProto.getDescriptor(),
                    LeaseProto.getDescriptor(),
                    AuthProto.getDescriptor(),
                    MaintenanceProto.getDescriptor(),
                    ClusterProto.getDescriptor(),
                    LockProto.getDescriptor(),
                    ElectionProto.getDescriptor(),
                    SubscriptionProto.getDescriptor(),
                    AdminProto.getDescriptor(),
                    HistoryProto.getDescriptor(),
                    KeysProto.getDescriptor(),
                    HealthProto.getDescriptor(),
                    ServerReflectionProto.getDescriptor())
            .flatMap(file -> file.getServices().stream())
            .flatMap(service -> service.getMethods().stream())
            .toList();

    /** The server's default limit on a message after decompression. */
    static final int MAX_MESSAGE_BYTES = 2 << 20;

    private static final int MAX_DEPTH = 3;

    /** Setting these fields would make a request fail validation. */
    private static final Set<String> UNSET_FIELDS =
            Set.of("ignore_value", "ignore_lease", "lease", "failure", "bookmark_interval_ms");

    private Samples() {}

    static String path(MethodDescriptor method) {
        return "/" + method.getService().getFullName() + "/" + method.getName();
    }

    static MethodDescriptor method(String name) {
        return METHODS.stream()
                .filter(method -> method.getName().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** Returns a populated message. A repeated field has one element for each oneof alternative of its type. */
    static Message valid(Descriptor type) {
        return valid(type, 0, 0);
    }

    private static Message valid(Descriptor type, int depth, int alternative) {
        DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
        for (FieldDescriptor field : type.getFields()) {
            boolean nested = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE;
            var oneof = field.getRealContainingOneof();
            if (UNSET_FIELDS.contains(field.getName())
                    || (nested && depth == MAX_DEPTH)
                    || (oneof != null && !oneof.getField(alternative).equals(field))) {
                continue;
            }
            if (field.isRepeated()) {
                for (int i = 0; i < (nested ? alternatives(field.getMessageType()) : 1); i++) {
                    message.addRepeatedField(field, value(field, depth, i));
                }
            } else {
                message.setField(field, value(field, depth, 0));
            }
        }
        return message.build();
    }

    private static int alternatives(Descriptor type) {
        return type.getRealOneofs().isEmpty()
                ? 1
                : type.getRealOneofs().getFirst().getFieldCount();
    }

    private static Object value(FieldDescriptor field, int depth, int alternative) {
        return switch (field.getJavaType()) {
            case INT -> 1;
            case LONG -> 1L;
            case FLOAT -> 1f;
            case DOUBLE -> 1d;
            case BOOLEAN -> true;
            case STRING -> field.getName().matches(".*(URLs|_urls)") ? "http://127.0.0.1:1" : "name";
            case BYTE_STRING -> ByteString.copyFromUtf8(field.getName());
            case ENUM -> field.getEnumType().getValues().getFirst();
            case MESSAGE -> valid(field.getMessageType(), depth + 1, alternative);
        };
    }

    /** Returns a template of 2^exponent unknown groups, each nested 50 deep. */
    static byte[] unknownGroups(int exponent) {
        return Template.repeat(exponent, Template.text("\u00a3\u0006".repeat(50) + "\u00a4\u0006".repeat(50)));
    }

    /** Returns templates that are expensive to parse, each paired with its method name. */
    static List<Map.Entry<String, byte[]>> costlyMessages() {
        byte[] key = Template.field(1, Template.text("key"));
        byte[] empty = new byte[0];
        byte[] emptyOps = Template.repeat(19, Template.field(2, empty));
        byte[] deepTxn = empty;
        for (int i = 0; i < 200; i++) {
            deepTxn = Template.field(2, Template.field(4, deepTxn));
        }
        byte[] compares = Template.repeat(7, Template.field(1, Template.field(3, Template.text("key"))));
        return List.of(
                Map.entry("Range", Bytes.concat(key, unknownGroups(13))),
                Map.entry("Authenticate", unknownGroups(13)),
                Map.entry("Txn", Template.field(2, Template.field(2, Bytes.concat(key, unknownGroups(12))))),
                Map.entry("Put", Bytes.concat(key, Template.field(2, Template.repeat(20, Template.text("v"))))),
                Map.entry("Put", Bytes.concat(key, Template.text("\u0012\u00ff\u00ff\u00ff\u007f"))),
                Map.entry("Txn", emptyOps),
                Map.entry("Txn", deepTxn),
                Map.entry("Txn", Template.repeat(7, Template.field(2, Template.field(4, compares)))),
                Map.entry("Watch", Template.field(1, Template.field(5, Template.repeat(20, new byte[1])))),
                Map.entry("Subscribe", Template.repeat(19, Template.field(1, empty))),
                Map.entry("MemberAdd", Template.repeat(19, Template.field(1, empty))),
                Map.entry("RoleAdd", Template.field(1, Template.repeat(16, Template.text("r")))));
    }

    /** Returns the POST methods of the JSON gateway by path, read from its OpenAPI document. */
    static Map<String, MethodDescriptor> gatewayPaths() {
        Map<String, MethodDescriptor> byName = METHODS.stream().collect(Collectors.toMap(Samples::path, m -> m));
        Map<String, MethodDescriptor> byPath = new LinkedHashMap<>();
        try {
            String document = Files.readString(ToolCache.module().resolve("../../docs/reference/openapi.json"));
            JsonObject paths =
                    JsonParser.parseString(document).getAsJsonObject().getAsJsonObject("paths");
            for (String path : paths.keySet()) {
                JsonObject post = paths.getAsJsonObject(path).getAsJsonObject("post");
                if (post != null) {
                    String name = post.get("summary").getAsString();
                    byPath.put(path, Objects.requireNonNull(byName.get("/" + name), name));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return byPath;
    }
}
