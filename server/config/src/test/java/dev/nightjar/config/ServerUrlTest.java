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
import org.junit.jupiter.params.provider.ValueSource;

class ServerUrlTest {

    @Test
    void parse_and_to_string_round_trip() throws ConfigException {
        assertThat(ServerUrl.parse(" https://[::1]:2379 "))
                .isEqualTo(new ServerUrl(ServerUrl.Scheme.HTTPS, "::1", 2379, ""))
                .hasToString("https://[::1]:2379");
        assertThat(ServerUrl.parse("http://my_host:0")).hasToString("http://my_host:0");
        assertThat(ServerUrl.parse("http://:2379").host()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "unix://localhost:20000, localhost:20000",
        "unixs://name, name",
        "unix:///run/nightjar.sock, /run/nightjar.sock",
        "unix://dir/sock, dir/sock",
    })
    void socket_path_consists_of_host_port_and_path(String url, String path) throws ConfigException {
        assertThat(ServerUrl.parse(url).socketPath()).isEqualTo(path);
        assertThat(ServerUrl.parse(url)).hasToString(url);
    }

    @Test
    void list_is_sorted_and_deduplicated() throws ConfigException {
        assertThat(ServerUrl.join(ServerUrl.parseList("http://b:1,http://a:2, http://b:1,http://a:1")))
                .isEqualTo("http://a:1,http://a:2,http://b:1");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            quoteCharacter = '\'',
            value = {
                "localhost:2379; URL scheme must be http, https, unix, or unixs: localhost:2379",
                "'';             'URL scheme must be http, https, unix, or unixs: '",
                "ftp://a:1;      URL scheme must be http, https, unix, or unixs: ftp://a:1",
                "http://a;       URL address does not have the form \"host:port\": http://a",
                "http://::1:2;   URL address does not have the form \"host:port\": http://::1:2",
                "http://a:1/;    URL must not contain a path: http://a:1/",
                "http://a:b;     parse \"http://a:b\": invalid port \":b\" after host",
                "http://a:65536; parse \"http://a:65536\": invalid port \":65536\" after host",
                "http://[::1:2;  parse \"http://[::1:2\": missing ']' in host",
            })
    void invalid_url_is_rejected_with_the_etcd_error_text(String url, String message) {
        assertThatThrownBy(() -> ServerUrl.parse(url)).hasMessage(message);
    }

    @ParameterizedTest
    @ValueSource(strings = {"http://u@a:1", "http://a:1?x", "http://a:1#x", "http://a b:1"})
    void user_info_query_fragment_and_spaces_are_rejected(String url) {
        assertThatThrownBy(() -> ServerUrl.parse(url)).isInstanceOf(ConfigException.class);
    }

    @Test
    void empty_list_is_rejected() {
        assertThatThrownBy(() -> ServerUrl.parseAll(java.util.List.of())).hasMessage("no valid URLs given");
    }
}
