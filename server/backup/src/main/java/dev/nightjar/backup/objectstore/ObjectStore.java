/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.config.S3Location;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A directory or a prefix in a bucket. Names are relative to it, and separated by slashes. Thread-safe; every method
 * may block. The messages of its exceptions are fit for users, and never contain credentials.
 */
public interface ObjectStore extends AutoCloseable {
    /** Like {@link #of(ArchiveUrl, Duration)}, without retries. */
    static ObjectStore of(ArchiveUrl url) {
        return of(url, Duration.ZERO);
    }

    /**
     * Returns the store at a URL without accessing it. The caller closes it.
     *
     * @param retryTime an S3 store retries after transient failures, until this time passes without progress
     * @throws IllegalArgumentException if this jar has no S3 client for an {@code s3://} URL
     */
    static ObjectStore of(ArchiveUrl url, Duration retryTime) {
        return switch (url) {
            case ArchiveUrl.Directory directory -> new DirectoryStore(directory.path());
            case S3Location location when S3Store.isAvailable() -> new S3Store(location, retryTime);
            case S3Location _ ->
                throw new IllegalArgumentException(
                        "s3:// URLs need the standalone server; an embedded server supports only file:// URLs");
        };
    }

    /** Stores a file durably. It becomes visible as a whole or not at all. Repeating the call is harmless. */
    void put(String name, byte[] content) throws IOException;

    /**
     * Opens a file. The caller closes the stream, and need not read it to its end.
     *
     * @throws java.nio.file.NoSuchFileException if there is no such file
     */
    InputStream open(String name) throws IOException;

    /**
     * Visits the name and size of every file, in any order.
     *
     * @throws java.nio.file.NoSuchFileException if the directory or the bucket does not exist
     */
    void list(ObjLongConsumer<String> visitor) throws IOException;

    /**
     * Returns the files and directories that are directly in a directory, in any order; none if it does not exist.
     *
     * @param directory empty, or ends with a slash
     * @param startAfter only names that sort after this one are returned
     * @return names without any slash
     */
    List<String> children(String directory, String startAfter) throws IOException;

    /** Deletes a file, if it exists. */
    void delete(String name) throws IOException;

    /** Returns a value that changes if another file system or directory takes the place of this one, or else null. */
    default @Nullable Object identity() throws IOException {
        return null;
    }

    /**
     * Signals that the server is shutting down and cannot wait for a request to time out. This also applies to requests
     * in progress.
     */
    default void hurry() {}

    @Override
    void close();
}
