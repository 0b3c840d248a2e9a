/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import java.time.Duration;

/**
 * Spaces out the downloads of snapshots, for changes and for passwords. The number of recent downloads is in the
 * replicated state, so that a restart does not end the backoff.
 */
final class DownloadThrottle {

    private long endedAt;
    private int failures;

    void onDownloadEnded(boolean failed, LocalState local) {
        endedAt = local.now();
        failures = failed ? failures + 1 : 0;
    }

    /** Returns the time until the next download may start, which is not positive if it may start now. */
    long remainingDelay(SourceStatus source, LocalState local) {
        return endedAt + SourceCosts.downloadDelayMillis(source, local.logged().getDownloads()) - local.now();
    }

    Duration timeout(SourceStatus source) {
        return SourceCosts.downloadTimeout(source, failures);
    }

    /** Lowers the number of recent downloads by one for each delay that passes while changes are streaming. */
    void decay(StandbyState.Builder next, SourceStatus source, boolean streaming, LocalState local) {
        int downloads = next.getDownloads();
        if (downloads <= 0) {
            return;
        }
        long delay = SourceCosts.downloadDelayMillis(source, downloads);
        if (streaming && local.now() - endedAt >= Math.max(delay, ReconnectBackoff.STABLE_AFTER)) {
            next.setDownloads(downloads - 1);
            endedAt = local.now();
        } else if (delay == SourceCosts.downloadDelayMillis(source, downloads - 1)) {
            // The delay is at its maximum, and a higher count would only take longer to decay.
            next.setDownloads(downloads - 1);
        }
    }
}
