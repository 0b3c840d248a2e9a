/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.StartException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MemberListTest {
    private static MemberList parse(String addresses) {
        return MemberList.parse(List.of(addresses.split(" ", -1)));
    }

    @ParameterizedTest
    @CsvSource({
        // members, host name, what resolves to this host, result
        "orders-0.orders orders-1.orders, orders-1, none, orders-1.orders:2380",
        "orders-1.orders orders-10.orders, orders-1, none, orders-1.orders:2380",
        "orders-0.orders orders-1.orders, orders-1, orders-0.orders, orders-1.orders:2380",
        "orders-0.orders orders-1.orders, orders-3, none, none",
        "A:7000 B:7000, b.example.com, none, b:7000",
        "node.a.example node.b.example, node, node.b.example, node.b.example:2380",
        "node.a.example other.a.example, node.b.example, none, none",
        "10.0.0.1 [fd00::2], container, fd00::2, [fd00::2]:2380",
        "10.0.0.1 10.1.0.1, 10, none, none"
    })
    void an_instance_finds_its_entry(String members, String hostName, String local, String expected) {
        assertThat(parse(members)
                        .find(hostName, local::equals)
                        .map(Object::toString)
                        .orElse("none"))
                .isEqualTo(expected);
    }

    @Test
    void several_entries_on_one_host_need_an_explicit_address() {
        assertThatThrownBy(() -> parse("localhost:2380 localhost:2382").find("localhost", host -> true))
                .isInstanceOf(StartException.class)
                .hasMessageContaining("nightjar.embedded.self");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "http://a:2380", "a:", "a:1", "a:65536", "a,b", "::1", "a A:2380", "a:2380 a:2381"})
    void a_malformed_list_is_rejected(String members) {
        assertThatThrownBy(() -> parse(members)).isInstanceOf(StartException.class);
    }
}
