/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import dev.nightjar.config.S3Location;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.profiles.ProfileFileSystemSetting;

/**
 * The settings of the AWS CLI that the SDK ignores or does not expose. Environment variables take precedence over the
 * profile. Immutable.
 */
final class AwsSettings {
    private final Map<String, String> environment;
    private final ProfileFile file;

    AwsSettings() {
        this(System.getenv(), ProfileFile.defaultProfileFile());
    }

    AwsSettings(Map<String, String> environment, ProfileFile file) {
        this.environment = environment;
        this.file = file;
    }

    Optional<Path> caBundle() {
        return variable("AWS_CA_BUNDLE")
                .or(() -> property("ca_bundle"))
                .or(() -> variable("REQUESTS_CA_BUNDLE"))
                .map(Path::of);
    }

    /**
     * Returns the endpoint given in the URL, or otherwise the one in the settings. Returns null for the default AWS
     * endpoint.
     */
    @Nullable
    URI endpoint(S3Location location) throws IOException {
        if (location.endpoint() != null) {
            return location.endpoint();
        }
        if (variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS")
                .or(() -> property("ignore_configured_endpoint_urls"))
                .map(Boolean::parseBoolean)
                .orElse(false)) {
            return null;
        }
        try {
            return Stream.of("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
                    .flatMap(name -> variable(name).map(url -> S3Location.parseEndpoint(url, name)).stream())
                    .findFirst()
                    .or(() -> property("services")
                            .flatMap(name -> file.getSection("services", name))
                            .flatMap(services -> services.property("s3.endpoint_url"))
                            .or(() -> property("endpoint_url"))
                            .map(url -> S3Location.parseEndpoint(url, "the profile's endpoint_url")))
                    .orElse(null);
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    boolean pathStyle(boolean byDefault) {
        String style = property("s3.addressing_style").orElse("auto");
        return style.equals("auto") ? byDefault : style.equals("path");
    }

    private Optional<String> variable(String name) {
        return Optional.ofNullable(environment.get(name)).map(String::strip).filter(value -> !value.isEmpty());
    }

    private Optional<String> property(String name) {
        return file.profile(ProfileFileSystemSetting.AWS_PROFILE.getStringValueOrThrow())
                .flatMap(profile -> profile.property(name))
                .filter(value -> !value.isEmpty());
    }
}
