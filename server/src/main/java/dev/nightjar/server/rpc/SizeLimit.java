/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

/**
 * {@code --max-request-bytes}, for all that clients have written to the log. A value.
 *
 * @param bytes that a request may have by etcd's measure
 */
public record SizeLimit(long memberId, int bytes) {
    boolean isExceededBy(byte[] request) {
        return isExceededBy(request.length);
    }

    boolean isExceededBy(int requestBytes) {
        return requestBytes + RequestSize.envelopeBytes(memberId, requestBytes) > bytes;
    }
}
