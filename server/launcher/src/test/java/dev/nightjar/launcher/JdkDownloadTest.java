/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import java.io.File;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests {@code build-support/fetch-jdk} against a local mirror, with each of curl and wget that is installed. */
@ParameterizedClass(allowZeroInvocations = true)
@MethodSource("downloaders")
@Tag("packaging") // needs curl or wget
class JdkDownloadTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final String CHECKSUM_SUFFIX = ".sha256.txt";

    @TempDir
    Path directory;

    private final String downloader;
    private final HttpServer mirror;
    private final Map<String, String> environment = new HashMap<>();
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final BlockingQueue<HttpExchange> held = new LinkedBlockingQueue<>();
    private volatile byte[] archive = new byte[0];
    private volatile HttpHandler archiveHandler = exchange -> respond(exchange, archive);
    private volatile HttpHandler checksumHandler = JdkDownloadTest::notFound;

    JdkDownloadTest(String downloader) throws IOException {
        this.downloader = downloader;
        mirror = HttpServer.create(new InetSocketAddress(Inet4Address.ofLiteral("127.0.0.1"), 0), 0);
    }

    static Stream<String> downloaders() {
        return Stream.of("curl", "wget").filter(name -> installed(name).count() > 0);
    }

    @BeforeEach
    void startMirror() throws Exception {
        Path tools = Files.createDirectory(directory.resolve("tools"));
        String needed = "cat dirname find gzip head mkdir mktemp mv rm sed sha256sum shasum tar tr " + downloader;
        for (Path tool :
                Stream.of(needed.split(" ")).flatMap(JdkDownloadTest::installed).toList()) {
            Files.createSymbolicLink(tools.resolve(tool.getFileName()), tool);
        }
        pretendPlatform("Linux", "x86_64", "GNU libc");
        publish("", "exit 0");
        mirror.createContext("/jdks/", exchange -> {
            String path = exchange.getRequestURI().getPath();
            requests.add(path);
            (path.endsWith(CHECKSUM_SUFFIX) ? checksumHandler : archiveHandler).handle(exchange);
        });
        mirror.start();
        environment.put("PATH", tools.toString());
        environment.put("HOME", directory.resolve("my home").toString());
        environment.put(
                "NIGHTJAR_JDK_MIRROR", "http://127.0.0.1:" + mirror.getAddress().getPort() + "/jdks/");
    }

    @AfterEach
    void stopMirror() {
        mirror.stop(0);
    }

    @ParameterizedTest
    @CsvSource({
        "Linux, x86_64, GNU libc, x64_linux, ''",
        "Linux, aarch64, musl libc, aarch64_alpine-linux, ''",
        "Darwin, arm64, '', aarch64_mac, Contents/Home"
    })
    void jdk_of_the_platform_is_downloaded_once(String os, String cpu, String libc, String platform, String home)
            throws Exception {
        pretendPlatform(os, cpu, libc);
        publish(home, "exit 0");

        Result first = start().await();

        assertThat(cachedJdks()).hasSize(1);
        assertThat(first.out()).isEqualTo(cachedJdks().getFirst().resolve(home) + "\n");
        assertThat(first.err()).contains("no JDK 25 or later was found", "downloading Temurin 25");
        assertThat(requests.getFirst()).matches("/jdks/OpenJDK25U-jdk_" + platform + "_hotspot_25[\\d._]+tar.gz");

        environment.put("NIGHTJAR_JDK_MIRROR", "off");
        assertThat(start().await()).isEqualTo(new Result(0, first.out(), ""));
    }

    @Test
    void cache_follows_xdg_cache_home() throws Exception {
        environment.put("XDG_CACHE_HOME", directory.resolve("xdg").toString());

        assertThat(start().await().out()).startsWith(directory.resolve("xdg/nightjar/jdks") + "/");
    }

    @Test
    void download_can_be_turned_off() throws Exception {
        environment.put("NIGHTJAR_JDK_MIRROR", "off");

        Result result = start().await();

        assertThat(result.status()).isOne();
        assertThat(result.err()).contains("apt-get install").doesNotContain("downloading");
    }

    @Test
    void corrupt_archive_is_rejected() throws Exception {
        archive[archive.length / 2] ^= 1;

        assertFailsCleanly("the download is corrupt");
    }

    @Test
    void archive_of_another_build_is_rejected_without_a_checksum() throws Exception {
        checksumHandler = JdkDownloadTest::notFound;

        assertFailsCleanly(CHECKSUM_SUFFIX + " could not be downloaded");
    }

    @Test
    void missing_archive_is_reported() throws Exception {
        archiveHandler = JdkDownloadTest::notFound;

        assertFailsCleanly("404");
    }

    @Test
    void truncated_download_is_discarded() throws Exception {
        archiveHandler = exchange -> {
            exchange.sendResponseHeaders(200, archive.length);
            exchange.getResponseBody().write(archive, 0, archive.length / 2);
            exchange.getResponseBody().flush();
            throw new IOException("makes the server close the connection");
        };

        assertFailsCleanly("the download failed");
    }

    @Test
    void jdk_that_does_not_run_is_discarded() throws Exception {
        publish("", "echo wrong libc; exit 1");

        assertFailsCleanly("does not run on this machine: wrong libc");
    }

    @Test
    void interrupted_download_leaves_nothing_and_can_be_repeated() throws Exception {
        HttpHandler working = archiveHandler;
        archiveHandler = held::add;
        Run run = start();
        var _ = nextHeldRequest();

        run.process().descendants().forEach(ProcessHandle::destroy);

        assertThat(run.await().status()).isOne();
        assertThat(cachedJdks()).isEmpty();
        archiveHandler = working;
        assertThat(start().await().status()).isZero();
    }

    @Test
    void concurrent_runs_get_the_same_jdk() throws Exception {
        archiveHandler = held::add;
        Run one = start();
        Run other = start();

        for (HttpExchange exchange : List.of(nextHeldRequest(), nextHeldRequest())) {
            respond(exchange, archive);
        }

        assertThat(one.await().out()).isNotEmpty().isEqualTo(other.await().out());
        assertThat(cachedJdks()).hasSize(1);
        assertThat(list(cachedJdks().getFirst())).hasSize(2); // bin and release, and no nested copy
    }

    @Test
    void partly_deleted_jdk_is_replaced() throws Exception {
        Path javac = Path.of(start().await().out().strip(), "bin/javac");
        Files.delete(javac);

        assertThat(start().await().status()).isZero();
        assertThat(javac).exists();
    }

    private void assertFailsCleanly(String reason) throws Exception {
        Result result = start().await();

        assertThat(result.status()).isOne();
        assertThat(result.out()).isEmpty();
        assertThat(result.err()).containsSubsequence(reason, "apt-get install", "set JAVA_HOME");
        assertThat(cachedJdks()).isEmpty();
    }

    /** Lists the cache, after checking that no temporary files are left next to it. */
    private List<Path> cachedJdks() throws IOException {
        Path cache = directory.resolve("my home/.cache/nightjar");
        assertThat(list(cache)).containsExactly(cache.resolve("jdks"));
        return list(cache.resolve("jdks"));
    }

    private void pretendPlatform(String os, String cpu, String libc) throws IOException {
        script(directory.resolve("tools/uname"), "case $1 in -s) echo " + os + ";; -m) echo " + cpu + ";; esac");
        script(directory.resolve("tools/ldd"), "echo " + libc + " >&2; exit 1");
    }

    /** Serves an archive with a fake JDK in the given subdirectory, and its checksum. */
    private void publish(String subdirectory, String java) throws Exception {
        Path content = Files.createTempDirectory(directory, "content");
        Path home = content.resolve("jdk-25+1").resolve(subdirectory);
        script(Files.createDirectories(home.resolve("bin")).resolve("java"), java);
        script(home.resolve("bin/javac"), "");
        Files.writeString(home.resolve("release"), "JAVA_VERSION=\"25\"\n");
        Process tar = new ProcessBuilder("tar", "-czf", "archive", "jdk-25+1")
                .directory(content.toFile())
                .start();
        assertThat(tar.waitFor()).isZero();
        archive = Files.readAllBytes(content.resolve("archive"));
        String sum =
                HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(archive));
        checksumHandler = exchange -> respond(exchange, (sum + "  archive\n").getBytes(UTF_8));
    }

    private HttpExchange nextHeldRequest() throws InterruptedException {
        HttpExchange exchange = held.poll(60, TimeUnit.SECONDS);
        if (exchange == null) {
            throw new AssertionError("the archive was not requested");
        }
        return exchange;
    }

    /** Starts {@code require_jdk} with the cache as its only JVM directory. */
    private Run start() throws IOException {
        Path out = Files.createTempFile(directory, "out", "");
        Path err = Files.createTempFile(directory, "err", "");
        String script = "set -euo pipefail; . build-support/find-jdk; require_jdk \"$jdk_cache\"; echo \"$jdk\"";
        String bash = installed("bash").findAny().orElseThrow().toString();
        ProcessBuilder builder = new ProcessBuilder(bash, "-c", script)
                .directory(ROOT.toFile())
                .redirectInput(new File("/dev/null"))
                .redirectOutput(out.toFile())
                .redirectError(err.toFile());
        builder.environment().clear();
        builder.environment().putAll(environment);
        return new Run(builder.start(), out, err);
    }

    private static Stream<Path> installed(String program) {
        return Stream.of(System.getenv("PATH").split(File.pathSeparator))
                .map(entry -> Path.of(entry, program).toAbsolutePath())
                .filter(Files::isExecutable)
                .limit(1);
    }

    private static void script(Path file, String body) throws IOException {
        Files.writeString(file, "#!/bin/sh\n" + body + "\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private static List<Path> list(Path parent) throws IOException {
        try (Stream<Path> children = Files.list(parent)) {
            return children.toList();
        }
    }

    private static void respond(HttpExchange exchange, byte[] body) throws IOException {
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    private static void notFound(HttpExchange exchange) throws IOException {
        exchange.sendResponseHeaders(404, -1);
        exchange.close();
    }

    private record Run(Process process, Path out, Path err) {
        Result await() throws Exception {
            assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
            return new Result(process.exitValue(), Files.readString(out), Files.readString(err));
        }
    }

    private record Result(int status, String out, String err) {}
}
