package com.example;

import dev.nightjar.Nightjar;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps its configuration in an embedded server, where any etcd client can change it. */
public final class Service {
    private static final Logger LOG = LoggerFactory.getLogger(Service.class);

    public static void main(String[] args) {
        Nightjar server = Nightjar.builder()
                .dataDirectory(Path.of("target/data"))
                .clientPort(2379)
                .start();
        Runtime.getRuntime().addShutdownHook(new Thread(server::close));

        LiveConfig.follow(server.store(), "config/", settings -> LOG.info("configuration: {}", settings));

        // The server's threads are daemon threads, so they do not keep the JVM alive.
        server.stopped().toCompletableFuture().join();
    }
}
