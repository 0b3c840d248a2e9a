/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FeatureGatesTest {

    @Test
    void what_is_not_given_has_its_default() throws ConfigException {
        FeatureGates gates = FeatureGates.parse("");

        assertThat(gates.text()).isEmpty();
        assertThat(gates.isOn("InitialCorruptCheck")).isFalse();
        assertThat(gates.isOn("FastLeaseKeepAlive")).isTrue();
        assertThat(gates.isOn("CompactHashCheck")).isTrue();
    }

    @Test
    void a_group_switches_those_that_are_not_given() throws ConfigException {
        FeatureGates gates = FeatureGates.parse("AllBeta=false, FastLeaseKeepAlive = true,");

        assertThat(gates.text()).isEqualTo("AllBeta=false,FastLeaseKeepAlive=true,TxnModeWriteWithSharedBuffer=false");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "Foo=true; unrecognized feature gate: Foo",
                "AllAlpha; missing bool value for AllAlpha",
                "AllAlpha=x; 'invalid value of AllAlpha=x, err: strconv.ParseBool: parsing \"x\": invalid syntax'",
            })
    void mistakes_are_told_in_etcds_words(String text, String message) {
        assertThatThrownBy(() -> FeatureGates.parse(text)).hasMessage(message);
    }
}
