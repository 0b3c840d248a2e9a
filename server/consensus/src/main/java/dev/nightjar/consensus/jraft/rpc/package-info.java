/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Carries JRaft's RPCs over a {@link dev.nightjar.consensus.Transport}, and adds the flow control and commit
 * notifications that JRaft lacks.
 *
 * <p>Start reading at {@link dev.nightjar.consensus.jraft.rpc.RequestSender} and
 * {@link dev.nightjar.consensus.jraft.rpc.RequestReceiver}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus.jraft.rpc;
