/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ArchiveUrlTest {
    @ParameterizedTest
    @CsvSource({
        "file:///var/backup, file:///var/backup",
        "FILE:/var//backup/, file:///var/backup",
        "file:///a%20b/%41%2541, file:///a%20b/A%2541",
        "file:///, file:///",
        "s3://bucket/, s3://bucket",
        "s3://bucket//a/b%20c%40/, s3://bucket/a/b%20c%40",
        "s3://bucket?path-style=true, s3://bucket?path-style=true",
        "s3://bucket?path-style=true&endpoint=HTTPS://Host:443/, s3://bucket?endpoint=https://host",
        "s3://bucket?endpoint=http%3A%2F%2F[::1]%3A9000/s3, s3://bucket?endpoint=http://[::1]:9000/s3",
        "s3://bucket?path-style=false&region=r&endpoint=http://h, s3://bucket?endpoint=http://h&region=r&path-style=false"
    })
    void url_has_a_canonical_form(String url, String canonical) {
        assertThat(ArchiveUrl.parse(url)).hasToString(canonical);
        assertThat(ArchiveUrl.parse(canonical)).hasToString(canonical);
    }

    @ParameterizedTest
    @CsvSource({
        "'', must have the form",
        "/hunter2, must have the form",
        "hunter2://bucket, must have the form",
        "file:hunter2, must have the form",
        "file://hunter2/backup, three slashes",
        "file:///backup?hunter2, no parameters",
        "file:///hunter2/../a, segments",
        "file:///hunter2%00, control characters",
        "file:///hunter2 a, malformed",
        "s3://, malformed",
        "s3:///hunter2, bucket name",
        "s3://hunter2:9000/bucket, bucket name",
        "s3://id:hunter2@bucket, credentials",
        "s3://key/hunter2@bucket, credentials",
        "s3://bucket#hunter2, fragment",
        "s3://bucket?hunter2=hunter2, only parameters",
        "s3://bucket?region, only parameters",
        "s3://bucket?region=a&region=hunter2, repeats",
        "s3://bucket?region=hunter2/, region",
        "s3://bucket?path-style=hunter2, true or false",
        "s3://bucket?endpoint=hunter2:9000, http[s]://",
        "s3://bucket?endpoint=http://host?token=hunter2, http[s]://",
        "s3://bucket?endpoint=http://hunter2%zz, malformed",
        "s3://bucket?endpoint=http://id:hunter2@host, credentials",
        "s3://bucket?endpoint=http://id:hunter2%40host, credentials"
    })
    void invalid_url_is_rejected_without_being_quoted(String url, String reason) {
        assertThatThrownBy(() -> ArchiveUrl.parse(url))
                .isExactlyInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(reason)
                .hasMessageNotContaining("hunter2")
                .hasNoCause();
    }
}
