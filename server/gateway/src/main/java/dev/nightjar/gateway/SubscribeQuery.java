/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.SubscribeRequest;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of {@code GET /nightjar/v1/subscribe}. Only their syntax is checked here; the gRPC handler validates
 * the request.
 *
 * @param token the auth token, or empty; an {@code EventSource} cannot send it in a header
 */
record SubscribeQuery(SubscribeRequest request, BytesEncoding encoding, String token) {

    static final String PATH = "/nightjar/v1/subscribe";
    static final String LAST_EVENT_ID = "Last-Event-ID";

    /** The event ID of a reset. An empty ID would make an {@code EventSource} resume with the token in its URL. */
    static final String NO_POSITION = "0";

    /** More than any valid request has. */
    private static final int MAX_PARAMETERS = 1024;

    private static final int MAX_QUOTED_LENGTH = 40;

    /** The smallest key, which as a range end means that there is no upper bound. */
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    /**
     * Parses a request target. Errors never quote a value, which could be a token.
     *
     * @param lastEventId the header that a reconnecting {@code EventSource} adds to its original URL, or null
     * @throws StatusException with INVALID_ARGUMENT, naming the parameter
     */
    static SubscribeQuery parse(String target, @Nullable String lastEventId) throws StatusException {
        String[] pairs = new QueryStringDecoder(target).rawQuery().split("&", MAX_PARAMETERS + 1);
        if (pairs.length > MAX_PARAMETERS) {
            throw invalid("query", "more than " + MAX_PARAMETERS + " parameters");
        }
        Parser parser = new Parser();
        for (String pair : pairs) {
            if (!pair.isEmpty()) {
                String[] parts = pair.split("=", 2);
                parser.add(parts[0], decode(parts[0], parts.length == 2 ? parts[1] : ""));
            }
        }
        if (parser.request.getRangesCount() == 0) {
            throw invalid("query", "add a prefix, key or match parameter; an empty prefix selects all keys");
        }
        if (lastEventId != null && !lastEventId.isEmpty()) {
            parser.request.setResumeToken(lastEventId.equals(NO_POSITION) ? "" : lastEventId);
        }
        return new SubscribeQuery(parser.request.build(), parser.encoding, parser.token);
    }

    /** Omits the token. */
    @Override
    public String toString() {
        return request.toString();
    }

    /** Returns a string with one character per byte. */
    private static String decode(String name, String value) throws StatusException {
        try {
            return QueryStringDecoder.decodeComponent(value, StandardCharsets.ISO_8859_1);
        } catch (IllegalArgumentException _) {
            throw invalid(name, "malformed percent-encoding; write a percent sign as %25");
        }
    }

    private static long parseNumber(String name, String value) throws StatusException {
        try {
            long number = Long.parseUnsignedLong(value);
            if (number < 0) {
                throw invalid(name, "too large");
            }
            return number;
        } catch (NumberFormatException _) {
            throw invalid(name, "must be a non-negative decimal integer of at most 64 bits");
        }
    }

    private static boolean parseBoolean(String name, String value) throws StatusException {
        return switch (value) {
            case "", "true", "1" -> true;
            case "false", "0" -> false;
            default -> throw invalid(name, "must be true or false");
        };
    }

    private static BytesEncoding parseEncoding(String name, String value) throws StatusException {
        return switch (value) {
            case "base64" -> BytesEncoding.BASE64;
            case "text" -> BytesEncoding.TEXT;
            default -> throw invalid(name, "must be base64 or text");
        };
    }

    private static KeyRange prefixRange(ByteString prefix) {
        byte[] end = prefix.toByteArray();
        int length = end.length;
        while (length > 0 && end[length - 1] == (byte) 0xff) {
            length--;
        }
        if (length > 0) {
            end[length - 1]++;
        }
        return KeyRange.newBuilder()
                .setKey(prefix.isEmpty() ? ZERO : prefix)
                .setRangeEnd(length == 0 ? ZERO : ByteString.copyFrom(end, 0, length))
                .build();
    }

    private static StatusException invalid(String name, String reason) {
        String quoted = name.substring(0, Math.min(name.length(), MAX_QUOTED_LENGTH));
        return Status.INVALID_ARGUMENT.withDescription(quoted + ": " + reason).asException();
    }

    /** Collects the parameters in the order of the query. */
    private static final class Parser {

        private final SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
        private final Set<String> options = new HashSet<>();
        private BytesEncoding encoding = BytesEncoding.BASE64;
        private String token = "";
        private String previousName = "";

        void add(String name, String value) throws StatusException {
            switch (name) {
                case "prefix" ->
                    request.addRanges(prefixRange(ByteString.copyFrom(value, StandardCharsets.ISO_8859_1)));
                case "key" -> request.addRangesBuilder().setKey(parseKey(name, value));
                case "match" -> {
                    if (value.isEmpty()) {
                        throw invalid(name, "must not be empty; ** matches all keys");
                    }
                    request.addRangesBuilder().setPattern(ByteString.copyFrom(value, StandardCharsets.ISO_8859_1));
                }
                case "range_end" -> {
                    if (!previousName.equals("key")) {
                        throw invalid(name, "must directly follow the key that starts its range");
                    }
                    request.getRangesBuilder(request.getRangesCount() - 1).setRangeEnd(parseKey(name, value));
                }
                default -> addOption(name, value);
            }
            previousName = name;
        }

        private static ByteString parseKey(String name, String value) throws StatusException {
            if (value.isEmpty()) {
                throw invalid(name, "must not be empty; %00 leaves this end of a range open");
            }
            return ByteString.copyFrom(value, StandardCharsets.ISO_8859_1);
        }

        private void addOption(String name, String value) throws StatusException {
            switch (name) {
                case "keys_only" -> request.setKeysOnly(parseBoolean(name, value));
                case "prev_kv" -> request.setPrevKv(parseBoolean(name, value));
                case "times" -> request.setTimes(parseBoolean(name, value));
                case "authors" -> request.setAuthors(parseBoolean(name, value));
                case "resume_token" -> request.setResumeToken(value.equals(NO_POSITION) ? "" : value);
                case "bookmark_interval_ms" -> request.setBookmarkIntervalMs(parseNumber(name, value));
                case "changes_after" -> request.setChangesAfter(parseNumber(name, value));
                case "encoding" -> encoding = parseEncoding(name, value);
                case "token" -> token = value;
                default ->
                    throw invalid(
                            name,
                            "unknown parameter; expected prefix, key, range_end, match, keys_only, prev_kv, times, authors,"
                                    + " resume_token, bookmark_interval_ms, changes_after, encoding or token");
            }
            if (!options.add(name)) {
                throw invalid(name, "must not be repeated");
            }
        }
    }
}
