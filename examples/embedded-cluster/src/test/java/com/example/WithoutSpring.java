package com.example;

import dev.nightjar.Nightjar;
import dev.nightjar.recipes.SessionSupplier;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** The set-up of an instance in a service that does not use Spring. */
abstract class WithoutSpring {
    void run() {
        try (Nightjar instance = Nightjar.builder()
                        .dataDirectory(Path.of("/data/nightjar"))
                        .members(List.of("orders-0.orders", "orders-1.orders", "orders-2.orders"))
                        .peerTls(Path.of("/etc/tls/tls.crt"), Path.of("/etc/tls/tls.key"), Path.of("/etc/tls/ca.crt"))
                        .start();
                SessionSupplier sessions = new SessionSupplier(instance.store(), Duration.ofSeconds(10))) {
            runService(sessions); // locks with new Lock(sessions.get(), "report")
        }
    }

    abstract void runService(SessionSupplier sessions);
}
