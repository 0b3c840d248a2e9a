/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.util.Optional;

/**
 * A member and its state. Immutable.
 *
 * @param leader whether the responding member knows it as the leader
 * @param responding whether it has reported its state within two seconds; if not, the following values are 0 or empty
 * @param revision the revision of its store
 * @param sizeBytes the size of its store
 * @param backup empty unless it has the flag {@code backup-url}
 */
public record MemberStatus(
        Member member, boolean leader, boolean responding, long revision, long sizeBytes, Optional<Backup> backup) {
    /**
     * A member's view of the continuous backup. Immutable.
     *
     * @param url where the backup is stored
     * @param uploading whether this member is the one that writes it
     * @param revision the newest revision that can be restored; 0 if none is known
     * @param lag the age of the oldest change that is not backed up; zero if there is none
     * @param error why this member's last attempt has failed; empty after a success
     */
    public record Backup(String url, boolean uploading, long revision, Duration lag, Optional<String> error) {}
}
