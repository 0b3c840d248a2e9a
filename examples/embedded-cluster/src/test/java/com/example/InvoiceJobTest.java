package com.example;

import static org.awaitility.Awaitility.await;

import dev.nightjar.Store;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

/** Without a list of members, the application is a cluster of one. */
@SpringBootTest(properties = "nightjar.embedded.data-directory=target/test-data/${random.uuid}")
class InvoiceJobTest {
    @Test
    void aSingleInstanceRunsTheJob(@Autowired Store store) {
        await().atMost(Duration.ofMinutes(1)).until(() -> store.get("invoice").isPresent());
    }
}
