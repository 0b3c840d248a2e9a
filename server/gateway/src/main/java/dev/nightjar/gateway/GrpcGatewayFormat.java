/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.gson.JsonObject;
import com.google.protobuf.Descriptors.Descriptor;
import dev.nightjar.wire.HttpCall;
import io.grpc.Status;
import java.util.Map;

/**
 * The format of etcd's grpc-gateway.
 *
 * <pre>
 *   unary       {"header":…}              error   {"code":5,"message":"…"}
 *   streaming   {"result":{"header":…}}   error   {"error":{"code":5,"message":"…"}}
 *               {"result":…}
 * </pre>
 */
record GrpcGatewayFormat(Route route) implements ResponseFormat {

    static final String CONTENT_TYPE = "application/json";
    static final Map<String, String> HEADERS = Map.of("Grpc-Metadata-Content-Type", "application/grpc");

    @Override
    public JsonResponseEncoder newEncoder() {
        Descriptor type = route.responsePrototype().getDescriptorForType();
        return isLineDelimited()
                ? new JsonResponseEncoder(type, "{\"result\":", "}\n")
                : new JsonResponseEncoder(type, "", "");
    }

    @Override
    public boolean isLineDelimited() {
        return !route.hasUnaryResponse();
    }

    @Override
    public void begin(HttpCall http) {
        http.sendHeaders(200, CONTENT_TYPE, HEADERS);
    }

    @Override
    public boolean isHttpError(Status status) {
        return true;
    }

    @Override
    public String errorBody(Status status) {
        JsonObject error = JsonResponseWriter.errorBody(status);
        return isLineDelimited() ? "{\"error\":" + error + "}\n" : error.toString();
    }

    @Override
    public String errorTrailer(Status status) {
        return errorBody(status);
    }
}
