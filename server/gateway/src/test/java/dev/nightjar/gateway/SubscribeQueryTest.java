/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.nightjar.proto.v1.SubscribeRequest;
import io.grpc.StatusException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SubscribeQueryTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        prefix=app/                  | ranges { key: 'app/' range_end: 'app0' }
        prefix                       | ranges { key: '\\0' range_end: '\\0' }
        prefix=a%FF&&prefix=%ff%ff   | ranges { key: 'a\\377' range_end: 'b' } ranges { key: '\\377\\377' range_end: '\\0' }
        key=a+b%2B=;%26              | ranges { key: 'a b+=;&' }
        key=a&key=b&range_end=%00    | ranges { key: 'a' } ranges { key: 'b' range_end: '\\0' }
        key=a&keys_only&prev_kv=true | ranges { key: 'a' } keys_only: true prev_kv: true
        match=a/*/%5C*&match=**      | ranges { pattern: 'a/*/\\\\*' } ranges { pattern: '**' }
        key=a&keys_only=false        | ranges { key: 'a' }
        key=a&resume_token=t         | ranges { key: 'a' } resume_token: 't'
        key=a&resume_token=0         | ranges { key: 'a' }
        key=a&bookmark_interval_ms=9 | ranges { key: 'a' } bookmark_interval_ms: 9
        key=a&changes_after=7        | ranges { key: 'a' } changes_after: 7
        """)
    void parameters_become_a_request(String query, String request) throws Exception {
        assertThat(SubscribeQuery.parse("/?" + query, null).request())
                .isEqualTo(TextFormat.parse(request, SubscribeRequest.class));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        keys_only                              | query
        prefx=secret                           | prefx
        key=                                   | key
        match=                                 | match
        prefix=secret%                         | prefix
        key=a&token=secret%zz                  | token
        prefix=a&range_end=b                   | range_end
        key=a&range_end=b&range_end=c          | range_end
        key=a&keys_only=secret                 | keys_only
        key=a&changes_after=-1                 | changes_after
        key=a&changes_after=9223372036854775808 | changes_after
        key=a&resume_token=a&resume_token=b    | resume_token
        key=a&resume_after=7                   | resume_after
        key=a&encoding=hex                     | encoding
        """)
    void error_names_the_parameter_but_not_its_value(String query, String name) {
        assertThatThrownBy(() -> SubscribeQuery.parse("/?" + query, null))
                .hasMessageStartingWith("INVALID_ARGUMENT: " + name + ": ")
                .hasMessageNotContaining("secret");
    }

    @Test
    void number_of_parameters_is_limited() {
        assertThatThrownBy(() -> SubscribeQuery.parse("/?" + "key=a&".repeat(2000), null))
                .hasMessageContaining("more than 1024");
    }

    @ParameterizedTest
    @CsvSource({"new, new", "0, ''", "'', old"})
    void last_event_id_overrides_the_resume_token(String header, String token) throws StatusException {
        assertThat(SubscribeQuery.parse("/?key=a&resume_token=old", header)
                        .request()
                        .getResumeToken())
                .isEqualTo(token);
    }
}
