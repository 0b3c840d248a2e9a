/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import java.util.Map;

/** Starts calls to one member. Thread-safe. */
public interface CallTransport {
    /** Starts a call without blocking. Every failure is reported as the status of the call. */
    Call start(Request request, Map<String, String> headers);

    /** Returns the credentials and the token for this member. */
    Login login();
}
