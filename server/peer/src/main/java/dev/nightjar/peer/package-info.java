/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The peer transport: request-response messaging over long-lived connections between the members' peer ports. It
 * corresponds to etcd's {@code rafthttp}. Members are addressed by ID and located through an
 * {@link dev.nightjar.peer.AddressBook}.
 *
 * <p>Start reading at {@link dev.nightjar.peer.PeerNetwork}. {@link dev.nightjar.peer.PeerConnections}
 * implements it, with a {@code PeerLink} for each member and channel. {@code ChannelService} accepts connections, and
 * {@code PeerStream} is one end of a connection.
 */
@NullMarked
package dev.nightjar.peer;

import org.jspecify.annotations.NullMarked;
