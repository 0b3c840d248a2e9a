/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;

/** Base class of health and reflection calls, which ignore credentials. Confined to the call's event loop. */
public abstract class UnauthenticatedCall<M extends Message> implements RawCall.Listener {
    /** The requests hold only names, and reflection copies each request into its response. */
    private static final int MAX_REQUEST_BYTES = 4 << 10;

    protected final RawCall call;
    private final Parser<M> parser;

    protected UnauthenticatedCall(RawCall call, Parser<M> parser) {
        this.call = call;
        this.parser = parser;
    }

    protected abstract void onRequest(M request);

    @Override
    public final void onMessage(ByteBuf message) {
        try {
            M request = ProtoParser.parseRequest(parser, message.nioBuffer());
            if (request.getSerializedSize() > MAX_REQUEST_BYTES) {
                call.finish(Statuses.status(ApiError.REQUEST_TOO_LARGE));
                return;
            }
            CallTasks.releaseMessage(call);
            onRequest(request);
        } catch (InvalidProtocolBufferException e) {
            call.finish(Statuses.malformed(e));
        }
    }
}
