package com.example;

import static org.awaitility.Awaitility.await;

import dev.nightjar.Store;
import dev.nightjar.spring.ApplicationCluster;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ThreeInstancesTest {
    @Test
    void theJobSurvivesAStoppedInstance() {
        try (var cluster = ApplicationCluster.start(Application.class, 3)) {
            cluster.stop(0);

            Store store = cluster.instance(1).getBean(Store.class);
            store.delete("invoice");
            await().atMost(Duration.ofMinutes(1)).until(() -> store.get("invoice").isPresent());
        }
    }
}
