/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.HotSpotDiagnosticMXBean;
import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.S3Server;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ObjectLockRule;

@Tag("backup")
class S3StoreTest extends ObjectStoreContract {
    /** More than the socket buffers hold. */
    private static final int LARGE = 32 << 20;

    private static S3Server server;

    @BeforeAll
    static void start(@TempDir Path directory) {
        server = S3Server.start(directory);
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @Override
    String url(String name) {
        return server.url(name);
    }

    private ObjectStore openThrough(Relay relay, String name) {
        return ObjectStore.of(ArchiveUrl.parse(url(name).replace(server.address(), relay.endpoint())));
    }

    @Test
    void missing_bucket_differs_from_an_empty_prefix() throws IOException {
        try (ObjectStore empty = open("empty");
                ObjectStore missing = ObjectStore.of(ArchiveUrl.parse(url("a").replace(S3Server.BUCKET, "missing")))) {
            assertThat(list(empty)).isEmpty();
            assertThatThrownBy(() -> list(missing))
                    .isInstanceOf(NoSuchFileException.class)
                    .hasMessage(
                            "cannot list s3://missing/a/ at http://" + server.address() + ": HTTP 404 NoSuchBucket");
            assertThatThrownBy(() -> missing.put(NAME, new byte[1])).hasMessageEndingWith("NoSuchBucket");
        }
    }

    @Test
    void bucket_with_object_lock_accepts_uploads_and_deletions() throws IOException {
        try (S3Client admin = S3Client.builder()
                        .endpointOverride(URI.create("http://" + server.address()))
                        .region(Region.US_EAST_1)
                        .build();
                ObjectStore store = ObjectStore.of(ArchiveUrl.parse(url("a").replace(S3Server.BUCKET, "locked")))) {
            admin.createBucket(request -> request.bucket("locked").objectLockEnabledForBucket(true));
            ObjectLockRule rule = ObjectLockRule.builder()
                    .defaultRetention(retention -> retention.mode("COMPLIANCE").days(1))
                    .build();
            admin.putObjectLockConfiguration(request -> request.bucket("locked")
                    .objectLockConfiguration(
                            lock -> lock.objectLockEnabled("Enabled").rule(rule)));

            store.put(NAME, randomBytes(100));
            store.put(NAME, randomBytes(100));
            assertThat(read(store, NAME)).isEqualTo(randomBytes(100));
            store.delete(NAME);

            assertThat(list(store)).isEmpty();
            assertThat(admin.listObjectVersions(request -> request.bucket("locked"))
                            .versions())
                    .hasSize(2);
        }
    }

    /** The JDK quotes the whole Authorization header if it contains a line break. */
    @ParameterizedTest
    @CsvSource({
        "aws.accessKeyId, WRONG, HTTP 403 InvalidAccessKeyId",
        "aws.secretAccessKey, WRONG, HTTP 403 SignatureDoesNotMatch",
        "aws.accessKeyId, 'WRONG\nKEY', invalid AWS configuration or response (IllegalArgumentException)"
    })
    void wrong_credentials_fail_operations_until_they_are_fixed(String property, String value, String reason)
            throws IOException {
        try (ObjectStore store = open("credentials")) {
            String original = System.setProperty(property, value);
            try {
                assertThatThrownBy(() -> store.put("file", new byte[1]))
                        .isExactlyInstanceOf(IOException.class)
                        .hasMessage("cannot upload s3://backups/credentials/file at http://" + server.address() + ": "
                                + reason)
                        .hasNoCause();
            } finally {
                System.setProperty(property, original);
            }
            store.put("file", new byte[1]);
        }
    }

    @Test
    void killed_server_fails_operations_until_it_is_back() throws IOException {
        try (ObjectStore store = open("killed")) {
            store.put(NAME, new byte[LARGE]);
            try (InputStream download = store.open(NAME)) {
                server.kill();
                assertThatThrownBy(download::readAllBytes).hasMessageStartingWith("cannot download");
                assertThatThrownBy(() -> list(store))
                        .isExactlyInstanceOf(IOException.class)
                        .hasMessageEndingWith("Connection refused");
            } finally {
                server.restart();
            }
            assertThat(list(store)).containsOnlyKeys(NAME);
        }
    }

    @Test
    void hanging_server_fails_every_operation_in_time() throws Exception {
        try (ObjectStore store = open("hanging");
                Relay relay = new Relay(server.address());
                ObjectStore slow = openThrough(relay, "hanging");
                var threads = Executors.newCachedThreadPool()) {
            store.put(NAME, new byte[LARGE]);
            relay.throttle(4 << 20);
            try (InputStream download = store.open(NAME)) {
                List<Future<?>> calls = new ArrayList<>();
                calls.add(threads.submit(() -> put(slow, LARGE)));
                Await.until("the upload has begun", Duration.ofMinutes(1), S3StoreTest::isWriting);
                server.pause();
                calls.add(threads.submit(download::readAllBytes));
                calls.add(threads.submit(() -> put(store, 1)));
                calls.add(threads.submit(() -> put(store, LARGE)));
                calls.add(threads.submit(() -> list(store)));
                calls.add(threads.submit(() -> read(store, NAME)));

                // Less than two timeouts. That of a large upload starts after the JDK's 5 s wait for "100 Continue".
                Await.until(
                        "all have ended",
                        Duration.ofSeconds(55),
                        () -> calls.stream().allMatch(Future::isDone));
                assertThat(calls)
                        .allSatisfy(call -> assertThat(call.exceptionNow())
                                .isExactlyInstanceOf(IOException.class)
                                .hasMessageMatching("cannot .*(timed out|no progress for 30 seconds)"));
                Await.until("the upload has ended", Duration.ofSeconds(10), () -> !isWriting());
            } finally {
                server.resume();
            }
            store.put(NAME, new byte[1]);
        }
    }

    private static int put(ObjectStore store, int length) throws IOException {
        store.put(NAME, new byte[length]);
        return length;
    }

    /** Only a thread dump in a file includes virtual threads. */
    private static boolean isWriting() {
        try {
            Path dump = Files.createTempFile("threads", ".txt");
            Files.delete(dump);
            ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                    .dumpThreads(dump.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.TEXT_PLAIN);
            String threads = Files.readString(dump);
            Files.delete(dump);
            return threads.contains("StreamingOutputStream.write");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void slow_upload_succeeds_and_closing_a_slow_download_does_not_finish_it() throws IOException {
        try (Relay relay = new Relay(server.address());
                ObjectStore store = openThrough(relay, "slow")) {
            relay.throttle(LARGE / 40);
            long start = System.nanoTime();
            store.put(NAME, new byte[LARGE]);
            long uploaded = System.nanoTime();
            try (InputStream in = store.open(NAME)) {
                assertThat(in.read()).isZero();
            }

            assertThat(Duration.ofNanos(uploaded - start)).isGreaterThan(Duration.ofSeconds(35));
            assertThat(Duration.ofNanos(System.nanoTime() - uploaded)).isLessThan(Duration.ofSeconds(10));
        }
    }
}
