/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FeatureGatesTest {

    @Test
    void unset_gates_have_their_defaults() throws ConfigException {
        FeatureGates gates = FeatureGates.parse("");

        assertThat(gates.text()).isEmpty();
        assertThat(gates.isEnabled("InitialCorruptCheck")).isFalse();
        assertThat(gates.isEnabled("FastLeaseKeepAlive")).isTrue();
        assertThat(gates.isEnabled("CompactHashCheck")).isTrue();
    }

    @Test
    void group_applies_to_gates_that_are_not_set_explicitly() throws ConfigException {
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
    void invalid_gates_are_rejected_with_etcd_error_texts(String text, String message) {
        assertThatThrownBy(() -> FeatureGates.parse(text)).hasMessage(message);
    }
}
