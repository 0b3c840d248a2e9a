/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A member of this build, which runs in the test's JVM on the files of a {@link DataSet}. Not thread-safe. */
final class UpgradedMember implements AutoCloseable {
    private final NightjarServer server;
    private final ApiClient api;

    /** Starts the member, and waits until it serves clients. */
    UpgradedMember(Map<String, String> flags) {
        Map<String, String> all = new HashMap<>(flags);
        all.put("listen-client-urls", "http://127.0.0.1:0");
        all.put("event-loops", "1");
        try {
            server = NightjarServer.start(ServerConfig.of(all));
        } catch (ConfigException | StartupException e) {
            throw new AssertionError("cannot start with " + all, e);
        }
        api = new ApiClient(endpoint());
    }

    String endpoint() {
        return server.clientUrls().getFirst().authority();
    }

    ApiClient api() {
        return api;
    }

    ApiClient root() {
        return Accounts.logIn(api, Accounts.ROOT);
    }

    List<String> contents() {
        return Contents.read(root());
    }

    /** Stops the member without its shutdown work. */
    void kill() {
        api.close();
        server.abort();
    }

    @Override
    public void close() {
        api.close();
        server.close();
    }
}
