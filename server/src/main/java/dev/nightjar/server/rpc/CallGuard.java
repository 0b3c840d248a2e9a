/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What every call of the API is asked first, from its method and its metadata. Stateless but for the metrics it counts
 * into.
 */
public final class CallGuard {
    private static final String CLIENT_API_VERSION = "client-api-version";
    private static final String HAS_LEADER = "hasleader";
    private static final String UNKNOWN_VERSION = "unknown";

    /** Counts calls. */
    public interface Counter {
        void clientRequest(boolean stream, String clientApiVersion);
    }

    /** What a member serves that has no vote yet; of ranges only serializable ones. */
    private static final Set<String> OF_LEARNERS =
            Set.of("etcdserverpb.KV/Range", "etcdserverpb.Maintenance/Status", "etcdserverpb.Maintenance/Snapshot");

    private final BooleanSupplier learner;
    private final Predicate<String> hasLeader;
    private final Counter counter;

    /**
     * @param learner whether this member has no vote yet
     * @param hasLeader whether this member has a leader for the purposes of the method with the given full name
     */
    public CallGuard(BooleanSupplier learner, Predicate<String> hasLeader, Counter counter) {
        this.learner = learner;
        this.hasLeader = hasLeader;
        this.counter = counter;
    }

    /** Null if the call may begin. */
    @Nullable
    ApiError check(String method, Http2Headers headers, boolean stream) {
        if (learner.getAsBoolean() && !OF_LEARNERS.contains(method)) {
            return ApiError.NOT_FOR_LEARNERS;
        }
        CharSequence version = headers.get(CLIENT_API_VERSION);
        if (version != null && !isUtf8(version)) {
            return ApiError.INVALID_CLIENT_VERSION;
        }
        counter.clientRequest(stream, version == null ? UNKNOWN_VERSION : version.toString());
        return wantsLeader(headers) && !hasLeader.test(method) ? ApiError.NO_LEADER : null;
    }

    /** Whether the client wants to be served only by a member that knows a leader. */
    static boolean wantsLeader(Http2Headers headers) {
        CharSequence value = headers.get(HAS_LEADER);
        return value != null && CharSequence.compare(value, "true") == 0;
    }

    /** Header values arrive as bytes, one to a character. */
    private static boolean isUtf8(CharSequence value) {
        boolean ascii = true;
        for (int i = 0; i < value.length(); i++) {
            ascii &= value.charAt(i) < 0x80;
        }
        if (ascii) {
            return true;
        }
        try {
            StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(value.toString().getBytes(StandardCharsets.ISO_8859_1)));
            return true;
        } catch (CharacterCodingException e) {
            return false;
        }
    }
}
