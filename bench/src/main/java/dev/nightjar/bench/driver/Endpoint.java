/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import io.grpc.ChannelCredentials;
import io.grpc.Metadata;

/**
 * The client address of a member.
 *
 * @param authority host and port
 * @param headers sent with every call
 */
record Endpoint(String authority, ChannelCredentials credentials, Metadata headers) {}
