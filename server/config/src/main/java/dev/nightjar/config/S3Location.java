/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The parts of an {@code s3://} URL. A parameter that the URL omits is null.
 *
 * @param prefix empty, or ends with a slash
 */
public record S3Location(
        String bucket,
        String prefix,
        @Nullable URI endpoint,
        @Nullable String region,
        @Nullable Boolean pathStyle) implements ArchiveUrl {
    private static final List<String> PARAMETERS = List.of("endpoint", "region", "path-style");

    public static S3Location parse(String text) {
        rejectUserInfo(text, "the URL");
        URI uri = Urls.parse(text, "the URL");
        String bucket = uri.getRawAuthority();
        if (bucket == null || !bucket.matches("[a-z0-9][a-z0-9._-]{1,61}[a-z0-9]")) {
            throw new IllegalArgumentException("s3:// must be followed by a bucket name of 3 to 63 lowercase letters,"
                    + " digits, dots or hyphens; the server's address goes into ?endpoint=URL");
        }
        Map<String, String> parameters = parameters(uri.getRawQuery());
        String region = parameters.get("region");
        if (region != null && !region.matches("[A-Za-z0-9-]{1,63}")) {
            throw new IllegalArgumentException("the region must consist of letters, digits and hyphens");
        }
        String pathStyle = parameters.get("path-style");
        if (pathStyle != null && !pathStyle.matches("true|false")) {
            throw new IllegalArgumentException("path-style must be true or false");
        }
        String endpoint = parameters.get("endpoint");
        String path = Urls.normalizedPath(uri);
        return new S3Location(
                bucket,
                path.isEmpty() ? "" : path + "/",
                endpoint == null ? null : parseEndpoint(endpoint, "the endpoint"),
                region,
                pathStyle == null ? null : Boolean.valueOf(pathStyle));
    }

    private static Map<String, String> parameters(@Nullable String query) {
        Map<String, String> parameters = new HashMap<>();
        for (String parameter : query == null ? new String[0] : query.split("&", -1)) {
            String[] pair = parameter.split("=", 2);
            if (pair.length != 2 || !PARAMETERS.contains(pair[0])) {
                throw new IllegalArgumentException(
                        "the URL's only parameters are endpoint=URL, region=REGION and path-style=true|false");
            }
            if (parameters.put(pair[0], URLDecoder.decode(pair[1], StandardCharsets.UTF_8)) != null) {
                throw new IllegalArgumentException("the URL repeats the parameter " + pair[0]);
            }
        }
        return parameters;
    }

    public static URI parseEndpoint(String text, String subject) {
        rejectUserInfo(text, subject);
        URI uri = Urls.parse(text, subject);
        String scheme = String.valueOf(uri.getScheme()).toLowerCase(Locale.ROOT);
        if (!scheme.matches("https?")
                || uri.getHost() == null
                || uri.getPort() > 65_535
                || uri.getRawQuery() != null
                || !uri.getRawPath().matches("[\\w./-]*")) {
            throw new IllegalArgumentException(subject + " must have the form http[s]://host[:port][/path]");
        }
        boolean defaultPort = uri.getPort() == -1 || uri.getPort() == (scheme.equals("http") ? 80 : 443);
        return URI.create(scheme + "://" + uri.getHost().toLowerCase(Locale.ROOT)
                + (defaultPort ? "" : ":" + uri.getPort())
                + uri.getRawPath().replaceFirst("/+$", ""));
    }

    /** Checks the whole text, because a slash in a secret key moves the {@code @} out of the authority. */
    private static void rejectUserInfo(String text, String subject) {
        if (text.contains("@")) {
            throw new IllegalArgumentException(subject + " must not contain credentials or an @;"
                    + " set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead");
        }
    }

    @Override
    public String toString() {
        List<String> parameters = new ArrayList<>();
        if (endpoint != null) {
            parameters.add("endpoint=" + endpoint);
        }
        if (region != null) {
            parameters.add("region=" + region);
        }
        if (pathStyle != null && !(pathStyle && endpoint != null)) {
            parameters.add("path-style=" + pathStyle);
        }
        return "s3://" + bucket
                + Urls.encodePath("/" + prefix).replaceFirst("/$", "").replace("@", "%40")
                + (parameters.isEmpty() ? "" : "?" + String.join("&", parameters));
    }
}
