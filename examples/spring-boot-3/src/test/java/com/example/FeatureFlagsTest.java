package com.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.nightjar.Store;
import dev.nightjar.junit.NightjarTest;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.actuate.health.HealthEndpoint;
import org.springframework.boot.test.context.SpringBootTest;

@NightjarTest(seed = "/config/app/color=green")
@SpringBootTest
class FeatureFlagsTest {
    @Test
    void followsTheStore(@Autowired FeatureFlags flags, @Autowired Store store) {
        assertThat(flags.isEnabled("dark-mode")).isFalse();

        store.put("features/dark-mode", "on");

        assertThat(flags.isEnabled("dark-mode")).isTrue();
    }

    @Test
    void importsItsConfiguration(@Value("${color}") String color) {
        assertThat(color).isEqualTo("green");
    }

    @Test
    void reportsHealthAndMetrics(@Autowired HealthEndpoint health, @Autowired MeterRegistry meters) {
        await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            assertThat(health.healthForPath("nightjar").getStatus().getCode()).isEqualTo("UP");
            assertThat(meters.get("nightjar.client.connected").gauge().value()).isOne();
        });
    }
}
