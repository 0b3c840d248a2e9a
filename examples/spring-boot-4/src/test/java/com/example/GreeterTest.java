package com.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.junit.NightjarTest;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.health.actuate.endpoint.HealthEndpoint;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.integration.support.locks.LockRegistry;

@SpringBootTest(webEnvironment = WebEnvironment.RANDOM_PORT)
@NightjarTest(seed = "/config/app/greeting/name=Ada", tls = true)
class GreeterTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @Test
    void followsItsConfiguration(@Autowired Greeter greeter, @Autowired Store store) {
        assertThat(greeter.greet()).isEqualTo("Hello, Ada");

        store.txn(Op.when().then(Op.put("/config/app/greeting/text", "Hi"), Op.delete("/config/app/greeting/name")));

        await().atMost(TIMEOUT).until(greeter::greet, "Hi, world"::equals);
    }

    @Test
    void registersItself(@Autowired DiscoveryClient discovery, @LocalServerPort int port) {
        await().atMost(TIMEOUT).until(() -> discovery.getServices().contains("greeter"));

        assertThat(discovery.getInstances("greeter").get(0).getUri()).hasScheme("http").hasPort(port);
    }

    @Test
    void providesLocks(@Autowired LockRegistry<?> registry, @Autowired LockProvider provider) throws Exception {
        var nightly = new LockConfiguration(Instant.now(), "nightly", TIMEOUT, Duration.ZERO);

        assertThat(registry.<String, RuntimeException>executeLocked("report", () -> "done")).isEqualTo("done");
        assertThat(provider.lock(nightly)).isPresent();
        assertThat(provider.lock(nightly)).isEmpty();
    }

    @Test
    void reportsHealthAndMetrics(
            @Autowired HealthEndpoint health, @Autowired MeterRegistry meters, @Autowired Store store) {
        store.delete("absent");

        assertThat(meters.get("nightjar.client.requests").tag("operation", "delete").timer().count()).isOne();
        await().atMost(TIMEOUT).until(() -> health.healthForPath("nightjar").getStatus().getCode(), "UP"::equals);
    }
}
