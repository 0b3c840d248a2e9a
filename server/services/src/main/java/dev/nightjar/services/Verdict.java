/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import io.grpc.Status;

/** What a stage of the {@link RequestPipeline} decides about a request. */
public sealed interface Verdict {
    Verdict PASS = new Pass();
    Verdict WAIT = new Wait();

    record Pass() implements Verdict {}

    /** The stage has arranged to be called back, which may already have happened. */
    record Wait() implements Verdict {}

    record Reject(Status status) implements Verdict {}
}
