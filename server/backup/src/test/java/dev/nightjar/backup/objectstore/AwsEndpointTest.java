/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.S3Location;
import java.io.IOException;
import java.net.URI;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.profiles.ProfileFile;

class AwsEndpointTest {
    @Test
    void endpoint_comes_from_the_url_or_else_from_the_most_specific_variable() throws IOException {
        Map<String, String> both = Map.of("AWS_ENDPOINT_URL", "http://all", "AWS_ENDPOINT_URL_S3", "http://s3");
        S3Location plain = S3Location.parse("s3://bucket");

        assertThat(endpoint(S3Location.parse("s3://bucket?endpoint=http://url"), both))
                .hasHost("url");
        assertThat(endpoint(plain, both)).hasHost("s3");
        assertThat(endpoint(plain, Map.of("AWS_ENDPOINT_URL", "http://all"))).hasHost("all");
        assertThat(endpoint(plain, Map.of())).isNull();
        assertThat(endpoint(
                        plain, Map.of("AWS_ENDPOINT_URL", "http://all", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")))
                .isNull();
        assertThatThrownBy(() -> endpoint(plain, Map.of("AWS_ENDPOINT_URL", "http://id:hunter2@all")))
                .hasMessageStartingWith("AWS_ENDPOINT_URL must not contain credentials");
    }

    private static @Nullable URI endpoint(S3Location location, Map<String, String> environment) throws IOException {
        return new AwsSettings(environment, ProfileFile.aggregator().build()).endpoint(location);
    }
}
