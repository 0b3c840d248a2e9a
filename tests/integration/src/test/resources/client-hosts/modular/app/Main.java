package app;

import dev.nightjar.client.NightjarClient;
import dev.nightjar.junit.NightjarCluster;
import java.time.Duration;

/** Writes to an embedded server in process, and reads with the client. */
public final class Main {
    public static void main(String[] args) {
        try (NightjarCluster cluster = NightjarCluster.builder().start();
                NightjarClient client = NightjarClient.builder()
                        .endpoints(cluster.endpoints())
                        .requestTimeout(Duration.ofMinutes(1))
                        .build()) {
            cluster.store().put("writer", "embedded");
            System.out.println("read " + client.store().get("writer").orElseThrow().value());
        }
    }
}
