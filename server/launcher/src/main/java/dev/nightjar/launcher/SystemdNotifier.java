/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports the process state to systemd with the {@code sd_notify} protocol. Thread-safe. */
final class SystemdNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);

    static final String READY = "READY=1";
    static final String STOPPING = "STOPPING=1";

    private final String socketName;

    SystemdNotifier(Map<String, String> environment) {
        socketName = environment.getOrDefault("NOTIFY_SOCKET", "");
    }

    /** Sends a state as one datagram; does nothing if {@code NOTIFY_SOCKET} is not set. */
    void send(String state) {
        if (socketName.isEmpty()) {
            return;
        }
        // "@" stands for the leading zero byte of an abstract socket name.
        String name = socketName.startsWith("@") ? "\0" + socketName.substring(1) : socketName;
        try {
            Libc.sendDatagram(name.getBytes(StandardCharsets.UTF_8), state.getBytes(StandardCharsets.US_ASCII));
            if (state.equals(READY)) {
                LOG.info("successfully notified init daemon");
            }
        } catch (IOException | RuntimeException | LinkageError e) {
            LOG.atWarn()
                    .addKeyValue("socket", socketName)
                    .addKeyValue("error", e.toString())
                    .log("failed to notify the service manager");
        }
    }
}
