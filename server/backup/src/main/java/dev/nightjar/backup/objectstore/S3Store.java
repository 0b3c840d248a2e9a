/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import dev.nightjar.config.S3Location;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores files in an S3 bucket. The first operation loads the AWS SDK.
 *
 * <p>Each request runs on a virtual thread, because interrupting one closes the socket on which it blocks. Nothing else
 * ends a blocked write: {@code HttpURLConnection} has no write timeout, and closing a TLS socket waits for the writer.
 */
final class S3Store implements ObjectStore {
    private static final Logger LOG = LoggerFactory.getLogger(S3Store.class);

    /** How long an upload may go without handing bytes to the socket, or without a response after the last ones. */
    private static final Duration WRITE_TIMEOUT = Duration.ofSeconds(30);

    /** Limits retries until the first success, because the endpoint may be mistyped. */
    private static final Duration MAX_INITIAL_RETRY_TIME = Duration.ofSeconds(15);

    /**
     * The delay before a hedged request, multiplied by the number of attempts so far. Three attempts fit into the
     * default shutdown timeout.
     */
    private static final Duration HEDGE_DELAY = Duration.ofSeconds(3);

    private static final long MIN_BACKOFF_MILLIS = 100;
    private static final long MAX_BACKOFF_MILLIS = 3_000;

    private final S3Location location;
    private final Duration retryTime;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final ReentrantLock creationLock = new ReentrantLock();
    private volatile @Nullable S3Bucket bucket;
    private volatile boolean hasSucceeded;
    private volatile boolean hurried;

    /** Whether the last attempt has failed. Concurrent requests share one warning. */
    private final AtomicBoolean failing = new AtomicBoolean();

    /** One for each request in progress; {@link #close} runs them. */
    private final Set<Runnable> cancellations = ConcurrentHashMap.newKeySet();

    @FunctionalInterface
    private interface Attempt<T> {
        T run() throws IOException;
    }

    /** A failure after which a retry may succeed. */
    private static final class TransientException extends IOException {
        private static final long serialVersionUID = 1L;

        TransientException(@Nullable String reason) {
            super(reason);
        }
    }

    /** @param retryTime see {@code ArchiveUrl.open} */
    S3Store(S3Location location, Duration retryTime) {
        this.location = location;
        this.retryTime = retryTime;
    }

    /** The embedded jar has neither the SDK nor the classes that use it, but its host may have the SDK. */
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
        Callable<Boolean> request = () -> {
            bucket().put(location.prefix() + name, content, body);
            return true;
        };
        retry("upload", name, () -> {
            lastProgress.set(System.nanoTime());
            return call(request, lastProgress::get, WRITE_TIMEOUT.toNanos());
        });
    }

    @Override
    public InputStream open(String name) throws IOException {
        Download download = new Download(name);
        retry("download", name, download::connect);
        return download;
    }

    /** Continues at its position after a failure, which relies on files not being overwritten with other content. */
    private final class Download extends InputStream {
        private final String name;
        private S3Bucket.@Nullable Body body;
        private long position;

        /**
         * The number of bytes to skip at the start of the response body, because an earlier response has already
         * delivered them.
         */
        private long repeated;

        Download(String name) {
            this.name = name;
        }

        S3Bucket.Body connect() throws IOException {
            S3Bucket.Body current = body;
            if (current == null) {
                current = call(() -> bucket().get(location.prefix() + name, position));
                repeated = position - current.start();
                body = current;
            }
            return current;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] buffer, int offset, int length) throws IOException {
            return length == 0 ? 0 : retry("download", name, () -> readFrom(connect(), buffer, offset, length));
        }

        private int readFrom(S3Bucket.Body current, byte[] buffer, int offset, int length) throws IOException {
            try {
                current.content().skipNBytes(repeated);
                repeated = 0;
                if (position == current.end()) {
                    return -1;
                }
                int count = current.content().read(buffer, offset, length);
                if (count < 0) {
                    throw new EOFException("Premature EOF");
                }
                position += count;
                return count;
            } catch (IOException | RuntimeException e) {
                close();
                throw new TransientException(S3Bucket.sanitize(e).getMessage());
            }
        }

        @Override
        public void close() {
            try {
                if (body != null) {
                    body.content().close();
                }
            } catch (IOException | RuntimeException _) {
                // Nothing more is needed from this connection.
            }
            body = null;
        }
    }

    @Override
    public void list(ObjLongConsumer<String> visitor) throws IOException {
        listPages("", null, "", (name, size) -> {
            if (!name.isEmpty() && !name.endsWith("/")) { // not a folder marker
                visitor.accept(name, size);
            }
        });
    }

    @Override
    public List<String> children(String directory, String startAfter) throws IOException {
        List<String> names = new ArrayList<>();
        listPages(directory, "/", startAfter, (name, _) -> names.add(name.replace("/", "")));
        return names.stream().filter(name -> name.compareTo(startAfter) > 0).toList();
    }

    private void listPages(
            String directory, @Nullable String delimiter, String startAfter, ObjLongConsumer<String> visitor)
            throws IOException {
        String prefix = location.prefix() + directory;
        String start = startAfter.isEmpty() ? null : prefix + startAfter;
        String next = null;
        do {
            String token = next;
            S3Bucket.Page page =
                    retry("list", directory, () -> call(() -> bucket().list(prefix, delimiter, start, token)));
            page.sizes().forEach((key, size) -> visitor.accept(key.substring(prefix.length()), size));
            next = page.nextToken();
        } while (next != null);
    }

    @Override
    public void delete(String name) throws IOException {
        Callable<Boolean> request = () -> {
            bucket().delete(location.prefix() + name);
            return true;
        };
        retry("delete", name, () -> call(request));
    }

    @Override
    public void hurry() {
        hurried = true;
    }

    @Override
    public void close() {
        closed.countDown();
        cancellations.forEach(Runnable::run);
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
                current = new S3Bucket(location);
                bucket = current;
            }
            if (closed.getCount() == 0) {
                current.close(); // close() does not wait for the creation
                throw new IOException("the store is closed");
            }
            return current;
        } finally {
            creationLock.unlock();
        }
    }

    /** The retry time starts at the first failure, so that a request that has timed out is repeated too. */
    private <T> T retry(String operation, String name, Attempt<T> attempt) throws IOException {
        long failedNanos = 0;
        for (long backoff = MIN_BACKOFF_MILLIS; ; backoff = Math.min(2 * backoff, MAX_BACKOFF_MILLIS)) {
            try {
                T result = attempt.run();
                hasSucceeded = true;
                failing.set(false);
                return result;
            } catch (TransientException e) {
                IOException failure = failure(operation, name, e);
                boolean first = backoff == MIN_BACKOFF_MILLIS;
                failedNanos = first ? System.nanoTime() : failedNanos;
                long elapsed = System.nanoTime() - failedNanos;
                if (elapsed >= retryTime.toNanos() || (!hasSucceeded && elapsed >= MAX_INITIAL_RETRY_TIME.toNanos())) {
                    throw failure;
                }
                pause(ThreadLocalRandom.current().nextLong(backoff / 2, backoff));
                if (first && !failing.getAndSet(true)) {
                    LOG.atWarn().addKeyValue("error", failure.getMessage()).log("S3 request failed; retrying");
                }
            } catch (InterruptedIOException e) {
                throw e;
            } catch (IOException e) {
                throw failure(operation, name, e);
            }
        }
    }

    private void pause(long millis) throws InterruptedIOException {
        try {
            var _ = closed.await(millis, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted before repeating an S3 request");
        }
    }

    private <T> T call(Callable<T> request) throws IOException {
        long startNanos = System.nanoTime();
        return call(request, () -> startNanos, Long.MAX_VALUE);
    }

    /**
     * After {@link #hurry}, a request that makes no progress is hedged with another attempt. The first attempt is not
     * cancelled, because the store may just be slow.
     */
    private <T> T call(Callable<T> request, LongSupplier lastProgressNanos, long timeoutNanos) throws IOException {
        CompletionService<T> attempts =
                new ExecutorCompletionService<>(Thread.ofVirtual().name("backup-s3")::start);
        List<Future<T>> started = new CopyOnWriteArrayList<>(List.of(attempts.submit(request)));
        Runnable cancellation = () -> started.forEach(attempt -> attempt.cancel(true));
        cancellations.add(cancellation);
        long hedgedNanos = System.nanoTime();
        int failures = 0;
        try {
            while (true) {
                Future<T> first = closed.getCount() == 0 ? null : attempts.poll(1, TimeUnit.SECONDS);
                if (closed.getCount() == 0) {
                    throw new IOException("the store is closed");
                }
                if (first != null && (first.state() == Future.State.SUCCESS || ++failures == started.size())) {
                    return first.get();
                }
                long silentNanos = System.nanoTime() - lastProgressNanos.getAsLong();
                if (silentNanos >= timeoutNanos) {
                    throw new TransientException(
                            "no progress for " + TimeUnit.NANOSECONDS.toSeconds(timeoutNanos) + " seconds");
                }
                long delayNanos = started.size() * HEDGE_DELAY.toNanos();
                if (hurried && Math.min(silentNanos, System.nanoTime() - hedgedNanos) >= delayNanos) {
                    started.add(attempts.submit(request));
                    hedgedNanos = System.nanoTime();
                }
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            IOException reason = S3Bucket.sanitize(e);
            // A checked exception is from the creation of the client.
            throw e.getCause() instanceof RuntimeException cause && S3Bucket.isTransient(cause)
                    ? new TransientException(reason.getMessage())
                    : reason;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted during an S3 request");
        } finally {
            cancellation.run();
            cancellations.remove(cancellation);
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
