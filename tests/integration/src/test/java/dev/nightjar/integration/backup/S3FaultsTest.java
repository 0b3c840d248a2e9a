/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.S3Server;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import javax.net.ServerSocketFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The S3 store against responses that a real server cannot be made to give. */
@Tag("backup")
class S3FaultsTest {
    private static final String CONTENT = "abcdefghijklmnopqrstuvwxyz";

    /** More than the SDK's own attempts. */
    private static final int BURST = 4;

    private final Queue<Fault> faults = new ConcurrentLinkedQueue<>();
    private RawHttpServer server;
    private ArchiveUrl url;
    private ObjectStore store;

    enum Fault {
        NONE,
        DROPPED,
        RESET,
        CUT_STATUS,
        CUT_HEADERS,
        CUT_BEFORE_LENGTH,
        NO_BODY,
        CUT_BODY,
        CUT_BODY_WITHOUT_LENGTH,
        UNAVAILABLE,
        THROTTLED,
        STALLED,
        SILENT,
        RANGE_IGNORED,
        FORBIDDEN
    }

    @BeforeEach
    void start() throws IOException {
        System.setProperty("aws.accessKeyId", S3Server.ACCESS_KEY_ID);
        System.setProperty("aws.secretAccessKey", S3Server.SECRET_ACCESS_KEY);
        server = new RawHttpServer(ServerSocketFactory.getDefault(), this::respond);
        url = ArchiveUrl.parse("s3://bucket?endpoint=http://127.0.0.1:" + server.port());
        store = ObjectStore.of(url, Duration.ofMinutes(1));
    }

    @AfterEach
    void stop() throws IOException {
        store.close();
        server.close();
    }

    private static String intactResponse(String request) {
        if (request.contains("list-type")) {
            int page = RawHttpServer.number(request, "continuation-token=");
            return RawHttpServer.response(200, """
                    <ListBucketResult><IsTruncated>%b</IsTruncated><NextContinuationToken>1</NextContinuationToken>
                    <Contents><Key>file%d</Key><Size>1</Size></Contents></ListBucketResult>""".formatted(page == 0, page));
        }
        int offset = RawHttpServer.number(request, "Range: bytes=");
        return RawHttpServer.response(
                offset == 0 ? 200 : 206, request.startsWith("PUT") ? "" : CONTENT.substring(offset));
    }

    private void respond(String request, Socket socket) throws IOException {
        Fault fault = request.startsWith("HEAD") ? Fault.NONE : Objects.requireNonNullElse(faults.poll(), Fault.NONE);
        String intact = intactResponse(request);
        int body = intact.indexOf("\r\n\r\n") + 4;
        String half = intact.substring(0, (body + intact.length()) / 2);
        String response = switch (fault) {
            case NONE -> intact;
            case DROPPED, SILENT -> "";
            case CUT_STATUS -> "HTTP/1.1 20";
            case CUT_HEADERS -> intact.substring(0, intact.indexOf("Content-Length"));
            case CUT_BEFORE_LENGTH -> intact.replaceFirst("(?s)(Content-Length: ).*", "$1");
            case NO_BODY -> intact.substring(0, body);
            case CUT_BODY, RESET, STALLED -> half;
            case CUT_BODY_WITHOUT_LENGTH -> half.replaceFirst("Content-Length.*\r\n", "");
            case UNAVAILABLE -> RawHttpServer.response(503, "<Error><Code>SlowDown</Code></Error>");
            case THROTTLED -> RawHttpServer.response(429, "");
            case RANGE_IGNORED -> RawHttpServer.response(200, CONTENT);
            case FORBIDDEN -> RawHttpServer.response(403, "<Error><Code>AccessDenied</Code></Error>");
        };
        socket.setSoLinger(fault == Fault.RESET, 0);
        RawHttpServer.write(socket, response);
        if (fault == Fault.STALLED || fault == Fault.SILENT) {
            var _ = socket.getInputStream().read();
        }
    }

    private String download() throws IOException {
        return new String(ObjectStoreContract.read(store, "file"), StandardCharsets.UTF_8);
    }

    @ParameterizedTest
    @EnumSource(from = "DROPPED", to = "THROTTLED")
    void download_and_listing_outlast_a_burst_of_faults(Fault fault) throws IOException {
        faults.addAll(Collections.nCopies(BURST, fault));
        assertThat(download()).isEqualTo(CONTENT);

        faults.add(Fault.NONE);
        faults.addAll(Collections.nCopies(BURST, fault));
        assertThat(store.children("", "")).containsExactly("file0", "file1");
        assertThat(faults).isEmpty();
    }

    @Test
    void stalled_download_and_listing_are_repeated() throws Exception {
        faults.addAll(List.of(Fault.STALLED, Fault.STALLED));
        try (var threads = Executors.newCachedThreadPool()) {
            var download = threads.submit(this::download);

            assertThat(ObjectStoreContract.list(store)).containsOnlyKeys("file0", "file1");
            assertThat(download.get()).isEqualTo(CONTENT);
        }
    }

    @Test
    void silent_requests_are_sent_again_before_their_timeout_once_the_store_hurries() throws Exception {
        faults.addAll(List.of(Fault.SILENT, Fault.SILENT));
        try (ObjectStore once = ObjectStore.of(url);
                var threads = Executors.newCachedThreadPool()) {
            var listing = threads.submit(() -> once.children("", ""));
            var upload = threads.submit(() -> {
                once.put("file", new byte[1]);
                return true;
            });
            Await.until("both requests", Duration.ofMinutes(1), faults::isEmpty);

            once.hurry();

            assertThat(listing.get()).containsExactly("file0", "file1");
            assertThat(upload.get()).isTrue();
        }
    }

    @Test
    void closing_the_store_ends_a_silent_request() {
        faults.add(Fault.SILENT);
        try (var threads = Executors.newCachedThreadPool()) {
            var listing = threads.submit(() -> store.children("", ""));
            Await.until("the request", Duration.ofMinutes(1), faults::isEmpty);

            store.close();

            assertThat(listing)
                    .failsWithin(Duration.ofSeconds(20)) // less than the read timeout
                    .withThrowableOfType(ExecutionException.class)
                    .withMessageEndingWith("the store is closed");
        }
    }

    @Test
    void failure_of_a_hedge_does_not_end_the_request() throws IOException {
        faults.addAll(List.of(Fault.SILENT, Fault.FORBIDDEN));
        store.hurry();

        assertThat(download()).isEqualTo(CONTENT);
    }

    @Test
    void download_continues_at_a_server_without_ranges() throws IOException {
        faults.addAll(List.of(Fault.CUT_BODY, Fault.RANGE_IGNORED));

        assertThat(download()).isEqualTo(CONTENT);
    }

    @Test
    void upload_is_repeated_and_has_the_checksum_for_object_lock() throws IOException {
        faults.addAll(Collections.nCopies(BURST, Fault.UNAVAILABLE));

        store.put("file", CONTENT.getBytes(StandardCharsets.UTF_8));

        assertThat(server.requests()).hasSize(BURST + 1);
        assertThat(server.requests().getLast())
                .contains("Content-MD5: w/zT12GS5AB9+0lsymfhOw==")
                .endsWith(CONTENT);
    }

    @Test
    void permanent_error_is_not_repeated() {
        faults.add(Fault.FORBIDDEN);

        assertThatThrownBy(this::download).hasMessageEndingWith("HTTP 403 AccessDenied");
    }

    @Test
    void body_that_is_cut_short_is_an_error_without_retries() throws IOException {
        faults.add(Fault.CUT_BODY_WITHOUT_LENGTH);
        try (ObjectStore once = ObjectStore.of(url);
                InputStream in = once.open("file")) {
            assertThatThrownBy(in::readAllBytes).hasMessageMatching("cannot download .*: Premature EOF");
        }
    }

    @Test
    void endpoint_that_has_never_responded_does_not_get_the_whole_retry_time() throws IOException {
        server.close();
        try (ObjectStore mistyped = ObjectStore.of(url, Duration.ofDays(1))) {
            assertThatThrownBy(() -> mistyped.children("", "")).hasMessageEndingWith("Connection refused");
        }
    }
}
