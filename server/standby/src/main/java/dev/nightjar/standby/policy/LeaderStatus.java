/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of a standby's status that only its leader knows. Immutable.
 *
 * @param streaming whether the standby has been verified and copies changes as they arrive
 * @param addresses the last attempt to connect, if it has failed
 * @param verificationWaiting whether hashes are not compared, because that would pause the source's writes
 * @param lagCause why the standby is not streaming yet, or empty. It is not stored as an error in the replicated state,
 *     because the source is not lost, and streams that require a leader may stay open.
 */
public record LeaderStatus(
        boolean streaming, @Nullable List<SourceAddress> addresses, boolean verificationWaiting, String lagCause) {

    public void addTo(StandbyStatus.Builder status) {
        if (addresses != null) {
            status.addAllAddresses(addresses);
            if (status.getState() == State.PROMOTED) {
                status.clearWaitingFor().addAllWaitingFor(SourceAddresses.notStopped(addresses));
            }
        }
        status.setVerificationWaiting(verificationWaiting);
        if (status.getError().isEmpty()) {
            status.setError(lagCause);
        }
    }
}
