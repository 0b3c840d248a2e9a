/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;

/**
 * A message to the thread of a {@link WatchRunner}. The {@code stream} number identifies signals from obsolete streams.
 */
sealed interface WatchSignal {

    /** A response arrived. */
    record Received(int stream, WatchResponse response) implements WatchSignal {}

    /** A stream ended. */
    record Ended(int stream, Status status) implements WatchSignal {}

    /** The reconnect backoff has elapsed. */
    record RetryDue(int stream) implements WatchSignal {}

    /** The time allowed for a stream's first response has elapsed. */
    record ResponseTimeout(int stream) implements WatchSignal {}

    /** An interactive command was read. */
    record Line(String text) implements WatchSignal {}

    /** Standard input ended or failed. */
    record InputFailed(CtlException failure) implements WatchSignal {}
}
