/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.net.URI;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The edges of the registry's format. {@code GoNamingTest} checks it against etcd's Go client. */
class EndpointCodecTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            http://10.0.0.7:8080 | {"Op":0,"Addr":"10.0.0.7:8080","Metadata":null}
            http://[::1]:8080    | {"Op":0,"Addr":"[::1]:8080","Metadata":null}
            https://host/api     | {"Op":0,"Addr":"host:443","Metadata":null,"URI":"https://host/api"}
            """)
    void address_is_host_and_port_and_the_uri_is_kept(URI uri, String value) {
        ServiceInstance instance = new ServiceInstance("web", "1", uri);
        assertThat(EndpointCodec.value(instance)).isEqualTo(value);
        assertThat(decode(value)).isEqualTo(instance);
    }

    @Test
    void metadata_is_written_as_a_string_which_grpc_go_can_compare() {
        assertThat(EndpointCodec.value(new ServiceInstance("web", "1", URI.create("http://h:1"), Map.of("zone", "a"))))
                .endsWith("\"Metadata\":\"{\\\"zone\\\":\\\"a\\\"}\"}");
    }

    @Test
    void accepts_whitespace_escapes_unknown_fields_any_case_and_a_url() {
        ServiceInstance instance = decode("""
                 { "addr" : "https:\\/\\/h:1", "Other": [ {}, [], -1.5e+3 ],
                   "metadata": {"a": "\\ud83d\\ude00\\b\\f\\n\\r\\t"} }
                """);
        assertThat(instance.uri()).hasToString("https://h:1");
        assertThat(instance.metadata()).isEqualTo(Map.of("a", "😀\b\f\n\r\t"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "10.0.0.7:80",
                "https://h:1",
                "{}",
                "{\"Addr\":80}",
                "{\"Addr\":\":80\"}",
                "{\"Addr\":\"my_host:80\"}",
                "{\"Addr\":\"unix:web.sock\"}",
                "{\"Addr\":\"unix://run/web.sock\"}",
                "{\"Addr\":\"h:1\"} x",
                "{\"Addr\":\"h:1\",}",
                "{\"Addr\":\"h:1\",\"Metadata\":01}",
                "{\"Addr\":\"h:1\",\"Metadata\":\"\\x\"}",
                "{\"Addr\":\"h:1\",\"Metadata\":\"\\u12zz\"}"
            })
    void rejects_what_is_malformed_or_has_no_valid_host(String value) {
        assertThatIllegalArgumentException().isThrownBy(() -> decode(value));
    }

    @Test
    void rejects_every_truncation() {
        String value = "{\"Addr\":\"h:1\",\"Metadata\":{\"a\":[true,\"\\u00fc\"]}}";
        for (int length = 0; length < value.length(); length++) {
            String truncated = value.substring(0, length);
            assertThatIllegalArgumentException().isThrownBy(() -> decode(truncated));
        }
    }

    @Test
    void nesting_is_limited() {
        assertThat(decode(nested(Json.MAX_DEPTH)).metadata()).containsOnlyKeys("value");
        assertThatIllegalArgumentException().isThrownBy(() -> decode(nested(Json.MAX_DEPTH + 1)));
    }

    private static String nested(int depth) {
        return "{\"Addr\":\"h:1\",\"Metadata\":" + "[".repeat(depth) + "]".repeat(depth) + "}";
    }

    private static ServiceInstance decode(String value) {
        return EndpointCodec.decode("web/1", value);
    }
}
