/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Function;

/**
 * The location of an archive: {@code file:///path}, or {@code
 * s3://bucket[/prefix][?endpoint=URL&region=REGION&path-style=true|false]}.
 */
public final class ArchiveUrl {
    private final String canonical;
    private final Function<Duration, ObjectStore> store;

    private ArchiveUrl(String canonical, Function<Duration, ObjectStore> store) {
        this.canonical = canonical;
        this.store = store;
    }

    /**
     * @throws IllegalArgumentException if the URL is malformed or its scheme is not supported. The message quotes no
     *     part of the URL, because any part could be a misplaced credential.
     */
    public static ArchiveUrl parse(String text) {
        if (text.regionMatches(true, 0, "file:/", 0, 6)) {
            return directory(Urls.parse(text, "the URL"));
        }
        if (text.regionMatches(true, 0, "s3://", 0, 5)) {
            S3Location location = S3Location.parse(text);
            if (!S3Store.isAvailable()) {
                throw new IllegalArgumentException(
                        "s3:// URLs need the standalone server; an embedded server supports only file:// URLs");
            }
            return new ArchiveUrl(location.toString(), retryTime -> new S3Store(location, retryTime));
        }
        throw new IllegalArgumentException("the URL must have the form file:///path or s3://bucket/prefix");
    }

    private static ArchiveUrl directory(URI uri) {
        if (uri.getRawAuthority() != null || uri.getRawQuery() != null) {
            throw new IllegalArgumentException(
                    "a file URL must have the form file:///absolute/path, with three slashes and no parameters");
        }
        String canonical = "file://" + Urls.encodePath("/" + Urls.normalizedPath(uri));
        Path root = Path.of(URI.create(canonical));
        return new ArchiveUrl(canonical, _ -> new DirectoryStore(root));
    }

    /** Returns the store without accessing it. The caller closes it. */
    public ObjectStore open() {
        return open(Duration.ZERO);
    }

    /** Like {@link #open()}, but an S3 store retries after transient failures, until this time passes without progress. */
    public ObjectStore open(Duration retryTime) {
        return store.apply(retryTime);
    }

    /** Returns the URL in a canonical form, which depends on neither the environment nor the file system. */
    @Override
    public String toString() {
        return canonical;
    }
}
