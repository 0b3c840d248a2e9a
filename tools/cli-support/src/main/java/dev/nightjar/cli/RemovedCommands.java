/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.util.Map;

/** The commands of etcdctl that the client no longer has. */
public final class RemovedCommands {
    private RemovedCommands() {}

    /** Returns hints for {@link UsageErrors} that name the replacement of each removed subcommand of {@code parent}. */
    public static Map<String, String> hints(String parent) {
        return Map.of(
                parent + " make-mirror",
                "Use a standby ('nightjar --standby-of=URL') or 'etcdctl make-mirror'.",
                parent + " check",
                "Use 'etcdctl check perf' or 'etcdctl check datascale'.");
    }
}
