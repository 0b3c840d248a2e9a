/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.Arrays;
import java.util.List;

/** URL syntax, with error messages that do not quote the input. */
final class Urls {
    private Urls() {}

    static URI parse(String text, String subject) {
        URI uri;
        try {
            uri = new URI(text);
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException(subject + " is malformed: " + e.getReason());
        }
        if (uri.getRawFragment() != null) {
            throw new IllegalArgumentException(subject + " must not have a fragment; write # as %23");
        }
        return uri;
    }

    /** Returns the decoded path without leading, trailing or repeated slashes. */
    static String normalizedPath(URI uri) {
        List<String> segments = Arrays.stream(uri.getPath().split("/", -1))
                .filter(segment -> !segment.isEmpty())
                .toList();
        if (segments.stream().anyMatch(segment -> segment.matches("(?s)\\.\\.?|.*\\p{Cntrl}.*"))) {
            throw new IllegalArgumentException("the URL's path must not have . or .. segments or control characters");
        }
        return String.join("/", segments);
    }

    static String encodePath(String absolutePath) {
        try {
            return new URI(null, null, absolutePath, null).toString();
        } catch (URISyntaxException e) {
            throw new AssertionError(e);
        }
    }
}
