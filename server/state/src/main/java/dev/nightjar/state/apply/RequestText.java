/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ProtoParser;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Formats a request for the log: {@code key:"a" value_size:3 lease:7}. Values are reduced to their size and credentials
 * are omitted. The request is parsed only in {@link #toString}, because most log statements are disabled.
 */
public final class RequestText {
    /** Approximate length at which the text is truncated. */
    static final int MAX_LENGTH = 2048;

    private static final String VALUE_FIELD = "value";

    private static final Set<String> SECRET_FIELDS = Set.of("password", "hashedPassword", "token");

    private final Parser<? extends Message> parser;
    private final byte[] request;

    /**
     * @param request has passed {@link ProtoParser#parseRequest} or comes from the log; the text is empty if it is
     *     malformed
     */
    public RequestText(Parser<? extends Message> parser, byte[] request) {
        this.parser = parser;
        this.request = request;
    }

    /** Returns a command formatted as {@code put:{key:"a" value_size:3}}. Auth commands show only their name. */
    public static String ofCommand(CommandType type, byte[] body) {
        return switch (type) {
            case PUT -> named("put", PutRequest.parser(), body);
            case DELETE_RANGE -> named("delete_range", DeleteRangeRequest.parser(), body);
            case TXN -> named("txn", TxnRequest.parser(), body);
            case COMPACTION -> named("compaction", CompactionRequest.parser(), body);
            case MEMBER_SET -> named("cluster_member_attr_set", Member.parser(), body);
            case ALARM -> named("alarm", AlarmRequest.parser(), body);
            case LEASE_REVOKE -> named("lease_revoke", LeaseRevokeRequest.parser(), body);
            case LEASE_GRANT -> "lease_grant:{ID:" + LeaseCommand.decode(body).id() + "}";
            case LEASE_EXPIRE -> "lease_revoke:{ID:" + LeaseCommand.decode(body).id() + "}";
            default -> type.label(body) + ":{}";
        };
    }

    private static String named(String name, Parser<? extends Message> parser, byte[] body) {
        return name + ":{" + new RequestText(parser, body) + "}";
    }

    @Override
    public String toString() {
        try {
            StringBuilder out = new StringBuilder();
            appendFields(out, ProtoParser.parse(parser, request));
            return out.toString();
        } catch (InvalidProtocolBufferException e) {
            return "";
        }
    }

    private static void appendFields(StringBuilder out, Message message) {
        for (Map.Entry<FieldDescriptor, Object> field : message.getAllFields().entrySet()) {
            Collection<?> values =
                    field.getValue() instanceof Collection<?> repeated ? repeated : List.of(field.getValue());
            for (Object value : values) {
                if (out.length() > MAX_LENGTH) {
                    out.append(out.charAt(out.length() - 1) == '…' ? "" : "…");
                    return;
                }
                appendField(out, field.getKey(), value);
            }
        }
    }

    private static void appendField(StringBuilder out, FieldDescriptor field, Object value) {
        String name = field.getName();
        if (SECRET_FIELDS.contains(name)) {
            return;
        }
        if (!out.isEmpty() && out.charAt(out.length() - 1) != '{') {
            out.append(' ');
        }
        if (value instanceof ByteString bytes && name.equals(VALUE_FIELD)) {
            out.append("value_size:").append(bytes.size());
            return;
        }
        out.append(name).append(':');
        if (value instanceof Message inner) {
            out.append('{');
            appendFields(out, inner);
            out.append('}');
        } else if (value instanceof ByteString bytes) {
            appendQuoted(out, bytes);
        } else if (value instanceof String text) {
            appendQuoted(out, ByteString.copyFromUtf8(text));
        } else if (value instanceof EnumValueDescriptor constant) {
            out.append(constant.getName());
        } else if (field.getType() == FieldDescriptor.Type.UINT64) {
            out.append(Long.toUnsignedString((Long) value));
        } else {
            out.append(value);
        }
    }

    /** Escapes non-printable bytes as {@code \x00}. */
    private static void appendQuoted(StringBuilder out, ByteString bytes) {
        boolean complete = bytes.size() <= MAX_LENGTH;
        ByteString shown = complete ? bytes : bytes.substring(0, MAX_LENGTH);
        String text = shown.isValidUtf8() ? shown.toStringUtf8() : shown.toString(StandardCharsets.ISO_8859_1);
        boolean utf8 = shown.isValidUtf8();
        out.append('"');
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c == '"' || c == '\\') {
                out.append('\\').append(c);
            } else if (c < ' ' || c == 0x7f || (c > 0x7f && !utf8)) {
                out.append(c < 16 ? "\\x0" : "\\x").append(Integer.toHexString(c));
            } else {
                out.append(c);
            }
        }
        out.append(complete ? "\"" : "…\"");
    }
}
