/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.server.http.ConsoleHandler;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds the URL at which a browser on this machine reaches a member's console. */
final class ConsoleUrl {

    private static final Set<String> WILDCARD_HOSTS = Set.of("", "0.0.0.0", "::", "[::]");

    private ConsoleUrl() {}

    /**
     * Returns null if the console is disabled or served only on Unix sockets.
     *
     * @param httpUrls the HTTP-only listeners, which serve the console instead of {@code clientUrls} if there are any
     */
    static @Nullable String of(ServerConfig config, List<ServerUrl> clientUrls, List<ServerUrl> httpUrls) {
        if (!config.http().console()) {
            return null;
        }
        for (ServerUrl url : httpUrls.isEmpty() ? clientUrls : httpUrls) {
            if (!url.scheme().isUnixSocket()) {
                String host = WILDCARD_HOSTS.contains(url.host()) ? "localhost" : url.host();
                return new ServerUrl(url.scheme(), host, url.port(), "") + ConsoleHandler.PATH;
            }
        }
        return null;
    }
}
