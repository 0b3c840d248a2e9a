package com.example;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Store;
import dev.nightjar.junit.NightjarExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

@SpringBootTest
class FeatureFlagsTest {
    // Shared, because Spring caches the context and its client beyond this class.
    @RegisterExtension
    static final NightjarExtension nightjar = NightjarExtension.builder().shared().build();

    @DynamicPropertySource
    static void endpoints(DynamicPropertyRegistry registry) {
        registry.add("etcd.endpoints", nightjar::connectString);
    }

    @Test
    void followsTheStore(@Autowired FeatureFlags flags, Store store) {
        assertThat(flags.isEnabled("dark-mode")).isFalse();

        store.put("features/dark-mode", "on");

        assertThat(flags.isEnabled("dark-mode")).isTrue();
    }
}
