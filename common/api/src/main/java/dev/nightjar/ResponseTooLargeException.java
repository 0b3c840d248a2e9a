/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * The response is more than the memory of the server or of this JVM can ever hold, so repeating the request does not
 * help. {@linkplain Store#scan(Op.Range) Scan} the range, or ask for fewer entries. <b>The request has been
 * executed</b>, and only its result is lost. So its writes were applied, but for a transaction it is unknown which branch ran.
 *
 * <p>A response may take a sixth of an embedded server's memory budget, or half of a client's maximum heap, and at most
 * 2 GiB. A range that is not in ascending key order must also be sorted in the server's memory.
 */
public final class ResponseTooLargeException extends NightjarException {
    /** Creates an exception with a message. */
    public ResponseTooLargeException(String message) {
        super(message, null);
    }
}
