/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import java.io.IOException;

/** A client on a connection of its own, which puts one key at a fixed rate while the server does something else. */
public final class Bystander {
    private static final ByteString VALUE = ByteString.copyFrom(new byte[256]);

    /** What the server is made to do. */
    @FunctionalInterface
    public interface Work {
        void run() throws IOException, InterruptedException;
    }

    private Bystander() {}

    /** Measures the puts that are due during the work. */
    public static Measurement measure(Cluster cluster, int putsPerSecond, Work work)
            throws IOException, InterruptedException {
        ByteString key = cluster.key("bystander");
        try (Client client = cluster.connect(0)) {
            Load puts = Load.paced(putsPerSecond, (_, _) -> client.put(key, VALUE));
            return Meter.measure(cluster, () -> {
                try (Load.Run running = puts.start()) {
                    work.run();
                    return running.stop();
                }
            });
        }
    }
}
