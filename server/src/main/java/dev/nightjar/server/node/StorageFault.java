/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

/**
 * Why a member cannot write.
 *
 * @param reason for health checks and the log
 * @param stalled true if the member is blocked, false if its disk is full, which no restart would fix
 */
public record StorageFault(String reason, boolean stalled) {
    static final StorageFault DISK_FULL = new StorageFault("the disk is full", false);

    static StorageFault stalled(String activity) {
        return new StorageFault(activity + " is stalled", true);
    }
}
