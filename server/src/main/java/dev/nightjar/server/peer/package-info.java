/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The peer transport: request-response messaging over long-lived HTTP/2 streams between the members' peer ports. It
 * corresponds to etcd's {@code rafthttp}. Members are addressed by ID and located through an
 * {@link dev.nightjar.server.peer.AddressBook}.
 *
 * <p>Start reading at {@link dev.nightjar.server.peer.PeerNetwork}. {@link dev.nightjar.server.peer.PeerConnections}
 * implements it, with {@code PeerLink} on the sending side and {@code ChannelService} on the receiving side.
 */
@NullMarked
package dev.nightjar.server.peer;

import org.jspecify.annotations.NullMarked;
