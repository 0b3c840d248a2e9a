/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.storage;

import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores files in an S3 bucket. The first operation loads the AWS SDK.
 *
 * <p>Each request runs on a virtual thread, because interrupting one closes the socket on which it blocks. Nothing else
 * ends a blocked write: {@code HttpURLConnection} has no write timeout, and closing a TLS socket waits for the writer.
 */
final class S3Store implements ObjectStore {
    /** How long an upload may go without handing bytes to the socket, or without a response after the last ones. */
    private static final Duration WRITE_TIMEOUT = Duration.ofSeconds(30);

    private final S3Location location;
    private final ReentrantLock creationLock = new ReentrantLock();
    private volatile @Nullable S3Bucket bucket;
    private volatile boolean closed;

    S3Store(S3Location location) {
        this.location = location;
    }

    /** The embedded jar has neither the SDK nor the class that uses it, but its host may have the SDK. */
    static boolean isAvailable() {
        return S3Store.class.getResource("S3Bucket.class") != null
                && S3Store.class.getResource("/software/amazon/awssdk/services/s3/S3Client.class") != null;
    }

    @Override
    public void put(String name, byte[] content) throws IOException {
        AtomicLong lastProgress = new AtomicLong(System.nanoTime());
        Supplier<InputStream> body = () -> new ByteArrayInputStream(content) {
            @Override
            public synchronized int read(byte[] buffer, int offset, int length) {
                lastProgress.set(System.nanoTime());
                return super.read(buffer, offset, length);
            }
        };
        Callable<@Nullable Void> request = () -> {
            bucket().put(location.prefix() + name, body, content.length);
            return null;
        };
        call("upload", name, request, () -> lastProgress.get() + WRITE_TIMEOUT.toNanos() - System.nanoTime());
    }

    @Override
    public InputStream open(String name) throws IOException {
        InputStream content = call("download", name, () -> bucket().get(location.prefix() + name));
        return new FilterInputStream(content) {
            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
            }

            @Override
            public int read(byte[] buffer, int offset, int length) throws IOException {
                try {
                    return in.read(buffer, offset, length);
                } catch (IOException | RuntimeException e) {
                    throw failure("download", name, S3Bucket.sanitize(e));
                }
            }
        };
    }

    @Override
    public void list(ObjLongConsumer<String> visitor) throws IOException {
        String next = null;
        do {
            String token = next;
            S3Bucket.Page page = call("list", "", () -> bucket().list(location.prefix(), token));
            page.sizes().forEach((key, size) -> {
                if (!key.endsWith("/")) { // not a folder marker
                    visitor.accept(key.substring(location.prefix().length()), size);
                }
            });
            next = page.nextToken();
        } while (next != null);
    }

    @Override
    public List<String> children(String directory, String startAfter) throws IOException {
        return call("list", directory, () -> bucket().children(location.prefix() + directory, startAfter));
    }

    @Override
    public void delete(String name) throws IOException {
        Callable<@Nullable Void> request = () -> {
            bucket().delete(location.prefix() + name);
            return null;
        };
        call("delete", name, request);
    }

    @Override
    public void close() {
        closed = true;
        S3Bucket current = bucket;
        if (current != null) {
            current.close();
        }
    }

    private S3Bucket bucket() throws IOException, InterruptedException {
        creationLock.lockInterruptibly();
        try {
            S3Bucket current = bucket;
            if (current == null) {
                current = new S3Bucket(location, location.resolveEndpoint(System.getenv()));
                bucket = current;
            }
            if (closed) {
                current.close(); // close() does not wait for the creation
                throw new IOException("the store is closed");
            }
            return current;
        } finally {
            creationLock.unlock();
        }
    }

    private <T extends @Nullable Object> T call(String operation, String name, Callable<T> request) throws IOException {
        return call(operation, name, request, () -> Long.MAX_VALUE);
    }

    private <T extends @Nullable Object> T call(
            String operation, String name, Callable<T> request, LongSupplier remainingNanos) throws IOException {
        FutureTask<T> task = new FutureTask<>(request);
        Thread.ofVirtual().name("backup-s3").start(task);
        try {
            while (true) {
                try {
                    return task.get(remainingNanos.getAsLong(), TimeUnit.NANOSECONDS);
                } catch (TimeoutException e) {
                    if (remainingNanos.getAsLong() <= 0) {
                        String reason = "no progress for " + WRITE_TIMEOUT.toSeconds() + " seconds";
                        throw failure(operation, name, new IOException(reason));
                    }
                }
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw failure(operation, name, S3Bucket.sanitize(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted during an S3 " + operation);
        } finally {
            task.cancel(true);
        }
    }

    private IOException failure(String operation, String name, IOException reason) {
        String message = "cannot %s s3://%s/%s%s%s: %s"
                .formatted(
                        operation,
                        location.bucket(),
                        location.prefix(),
                        name,
                        location.endpoint() == null ? "" : " at " + location.endpoint(),
                        reason.getMessage());
        return reason instanceof NoSuchFileException ? new NoSuchFileException(message) : new IOException(message);
    }
}
