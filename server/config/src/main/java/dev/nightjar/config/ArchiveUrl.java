/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.net.URI;
import java.nio.file.Path;

/**
 * The location of an archive: {@code file:///path}, or {@code
 * s3://bucket[/prefix][?endpoint=URL&region=REGION&path-style=true|false]}. {@code toString} returns the URL in a canonical
 * form, which depends on neither the environment nor the file system.
 */
public sealed interface ArchiveUrl permits ArchiveUrl.Directory, S3Location {
    /** A {@code file:} URL. */
    record Directory(URI uri, Path path) implements ArchiveUrl {
        @Override
        public String toString() {
            return uri.toString();
        }
    }

    /**
     * @throws IllegalArgumentException if the URL is malformed or its scheme is not supported. The message quotes no
     *     part of the URL, because any part could be a misplaced credential.
     */
    static ArchiveUrl parse(String text) {
        if (text.regionMatches(true, 0, "file:/", 0, 6)) {
            return directory(Urls.parse(text, "the URL"));
        }
        if (text.regionMatches(true, 0, "s3://", 0, 5)) {
            return S3Location.parse(text);
        }
        throw new IllegalArgumentException("the URL must have the form file:///path or s3://bucket/prefix");
    }

    private static Directory directory(URI uri) {
        if (uri.getRawAuthority() != null || uri.getRawQuery() != null) {
            throw new IllegalArgumentException(
                    "a file URL must have the form file:///absolute/path, with three slashes and no parameters");
        }
        URI canonical = URI.create("file://" + Urls.encodePath("/" + Urls.normalizedPath(uri)));
        return new Directory(canonical, Path.of(canonical));
    }
}
