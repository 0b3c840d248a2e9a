/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.Jazzer;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs Jazzer on one target in a separate JVM. Its files are stored under {@code target/fuzz/<target>}. */
final class JazzerProcess {
    /** Longer inputs add little, because a short {@link Template} can expand to a large request. */
    private static final int MAX_INPUT_BYTES = 4096;

    /**
     * Wall time after which an input counts as a hang. Inputs that are merely slow are detected by {@link CostOracle}.
     */
    private static final int HANG_SECONDS = 120;

    /** A single run misses a finding if {@link OtherThreads#awaitIdle} returns too early. */
    private static final int REPLAY_RUNS = 5;

    private static final Pattern FINDING = Pattern.compile("Test unit written to (\\S+)");

    /**
     * The decoders and their callers. Coverage of background work would mislead the fuzzer, and instrumenting the
     * generated message classes would double the start-up time.
     */
    private static final List<String> INSTRUMENTED = List.of(
            "dev.nightjar.wire.**",
            "dev.nightjar.gateway.**",
            "dev.nightjar.server.http.**",
            "dev.nightjar.peer.**",
            "dev.nightjar.services.**",
            "dev.nightjar.state.apply.**",
            "dev.nightjar.consensus.jraft.**",
            "com.alipay.sofa.jraft.core.NodeImpl",
            "com.google.gson.stream.**",
            "com.google.protobuf.CodedInputStream",
            "com.google.protobuf.CodedInputStream$ArrayDecoder",
            "io.netty.handler.codec.**",
            PlantedTarget.class.getName());

    /**
     * Large libraries that only other tests need. They are excluded because Jazzer scans its entire class path twice at
     * startup.
     */
    private static final Pattern UNUSED_JARS = Pattern.compile(
            ".*/(archunit|assertj|bcpkix|bcprov|bcutil|byte-buddy|grpc-core|jackson|jetcd|junit-platform|picocli|vertx)[^/]*\\.jar");

    private final String target;
    private final Path directory;

    JazzerProcess(String target) {
        this.target = target;
        this.directory = ToolCache.module().resolve("target").resolve("fuzz").resolve(target);
    }

    /**
     * Fuzzes the target, starting from its seeds.
     *
     * @param stopOption the libFuzzer option that limits the run
     * @param timeout wall-clock timeout for the process
     * @return Jazzer's output
     * @throws AssertionError on a finding
     */
    String fuzz(long seed, String stopOption, Duration timeout) throws IOException {
        Path corpus = Files.createDirectories(directory.resolve("corpus"));
        try (Stream<Path> files = Files.list(corpus)) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
        }
        List<byte[]> seeds = FuzzTarget.named(target).seeds();
        for (int i = 0; i < seeds.size(); i++) {
            assertThat(seeds.get(i).length).isLessThanOrEqualTo(MAX_INPUT_BYTES);
            Files.write(corpus.resolve("seed-" + i), seeds.get(i));
        }
        return run(timeout, "-seed=" + seed, stopOption, corpus.toString());
    }

    /** Runs one input; throws {@link AssertionError} if it is a finding. */
    void replay(Path input) throws IOException {
        Files.createDirectories(directory);
        run(
                Duration.ofSeconds(2 * HANG_SECONDS),
                "-runs=" + REPLAY_RUNS,
                input.toAbsolutePath().toString());
    }

    private String run(Duration timeout, String... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "@" + ToolCache.module().resolve("../../packaging/tree/lib/common.options"),
                "-Xmx1g",
                "-Xmn128m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:+EnableDynamicAgentLoading",
                "-Djdk.attach.allowAttachSelf=true",
                "-XX:-OmitStackTraceInFastThrow",
                "-Dio.netty.allocator.type=unpooled",
                "-Dio.netty.leakDetection.level=disabled",
                "-Djdk.net.hosts.file=/dev/null", // prevents DNS lookups of fuzzed host names
                "-D" + FuzzDriver.TARGET_PROPERTY + "=" + target,
                Jazzer.class.getName(),
                "--target_class=" + FuzzDriver.class.getName(),
                "--instrumentation_includes=" + String.join(":", INSTRUMENTED),
                "--trace=cov", // tracing comparisons would dominate the CPU time of large inputs
                "--custom_hooks=" + DirectMemoryHook.class.getName(),
                "--custom_hook_includes=" + DirectMemoryHook.CALLERS,
                "--reproducer_path=" + directory,
                "-artifact_prefix=" + directory + "/",
                "-rss_limit_mb=0", // libFuzzer checks the peak RSS, which is inherited from the test JVM
                "-max_len=" + MAX_INPUT_BYTES,
                "-timeout=" + HANG_SECONDS,
                "-entropic_scale_per_exec_time=1",
                "-reload=0"));
        command.addAll(List.of(arguments));
        // As an argument, the class path would bury the output in the report of a timeout.
        Commands.Result result =
                Commands.tryRun(ToolCache.module(), timeout, command, Map.of("CLASSPATH", classPath()));
        String output = result.output() + result.errors();
        Path log = Files.writeString(directory.resolve("jazzer.log"), output);
        if (result.exitCode() != 0) {
            throw new AssertionError(describeFailure(result, log));
        }
        return output;
    }

    private static String classPath() {
        return Stream.of(System.getProperty("java.class.path").split(":", -1))
                .filter(entry -> !UNUSED_JARS.matcher(entry).matches())
                .collect(Collectors.joining(":"));
    }

    private String describeFailure(Commands.Result result, Path log) throws IOException {
        String errors = result.errors();
        int start = errors.indexOf("== Java Exception");
        String report = "Jazzer exited with %d; its output is in %s%n%s"
                .formatted(
                        result.exitCode(),
                        log,
                        errors.substring(start < 0 ? Math.max(0, errors.length() - 4000) : start));
        Matcher finding = FINDING.matcher(errors);
        if (!finding.find()) {
            return report;
        }
        Path input = Path.of(finding.group(1));
        return "%s%ninput: %s%nin base64: %s%nreplay: ./check --test DecoderFuzzTest#%s -D%s=%s"
                .formatted(
                        report,
                        input,
                        Base64.getEncoder().encodeToString(Files.readAllBytes(input)),
                        target,
                        DecoderFuzzTest.REPLAY_PROPERTY,
                        input);
    }
}
