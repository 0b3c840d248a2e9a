/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

class HostNamesTest {
    @Test
    void lookups_bypass_the_cache_of_a_jvm_that_has_it_enabled() throws Exception {
        InetAddress cached = InetAddress.getByName("localhost");
        Set<String> spellings = new HashSet<>();
        for (int i = 0; i < 10; i++) {
            InetAddress resolved = HostNames.resolve("localhost").getFirst();
            assertThat(resolved).isEqualTo(cached);
            spellings.add(resolved.getHostName());
        }
        assertThat(spellings).as("each is a lookup of its own").hasSizeGreaterThan(1);
    }
}
