/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A Nightjar process, started from the classes of this build or by the command in the system property
 * {@value #COMMAND_PROPERTY}, such as a start script. Not thread-safe.
 */
public class NightjarProcess extends ServerUnderTest {
    /** System property: a command, with space-separated arguments, to run instead of the classes of this build. */
    public static final String COMMAND_PROPERTY = "nightjar.integration.command";

    /** System property: space-separated JVM options to add to those of the start script. */
    private static final String JAVA_OPTIONS_PROPERTY = "nightjar.integration.java.options";

    private static final Pattern HEAP_USED = Pattern.compile("(?m)^Total +\\d+ +(\\d+)");

    /** Matches the native memory of active JIT compilers, and the arena chunks that they pool for a few seconds. */
    private static final Pattern COMPILER_MEMORY =
            Pattern.compile("(?:Compiler|Arena Chunk) \\(reserved=\\d+KB, committed=(\\d+)KB");

    private static final long IDLE_COMPILERS_KIB = 2 << 10;

    private static final String MAIN_CLASS = "dev.nightjar.launcher.Main";

    /** Needed to measure JIT compiler memory. */
    private static final String MEMORY_TRACKING = "-XX:NativeMemoryTracking=summary";

    /** Tracks one buffer in 128, which is too few to affect measurements. */
    private static final String LEAK_DETECTION = "-Dio.netty.leakDetection.level=simple";

    /**
     * Applied unless the test sets {@code -Xmx}. Larger than in the start script, to keep resizing out of measurements.
     */
    private static final List<String> MIN_HEAP_OPTIONS = List.of("-XX:InitialHeapSize=128m", "-XX:MinHeapSize=128m");

    private final List<String> aotOptions;

    public NightjarProcess(Path directory, List<String> flags) {
        this(directory, flags, AotCache.options());
    }

    /** @param aotOptions JVM options that use or create the AOT cache */
    NightjarProcess(Path directory, List<String> flags, List<String> aotOptions) {
        super(directory, flags);
        this.aotOptions = aotOptions;
    }

    @Override
    protected List<String> program() {
        return program(aotOptions, javaOptions());
    }

    private static List<String> program(List<String> aotOptions, List<String> javaOptions) {
        String override = System.getProperty(COMMAND_PROPERTY, "").strip();
        if (!override.isEmpty()) {
            return Arrays.asList(override.split(" +", -1));
        }
        List<String> command = new ArrayList<>();
        command.add(javaTool("java"));
        command.addAll(shippedOptions());
        command.add(MEMORY_TRACKING);
        command.add(LEAK_DETECTION);
        if (javaOptions.stream().noneMatch(option -> option.startsWith("-Xmx"))) {
            command.addAll(MIN_HEAP_OPTIONS);
        }
        String configured = System.getProperty(JAVA_OPTIONS_PROPERTY, "").strip();
        if (!configured.isEmpty()) {
            command.addAll(Arrays.asList(configured.split(" +", -1)));
        }
        command.addAll(aotOptions);
        command.addAll(javaOptions);
        String jars = classPath().stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator));
        command.addAll(List.of("-cp", jars, MAIN_CLASS));
        return command;
    }

    /** Returns the JVM options of the start script, so that tests measure the shipped configuration. */
    private static List<String> shippedOptions() {
        Path files = ToolCache.module().resolve("../../packaging/tree/lib");
        return List.of("@" + files.resolve("common.options"), "@" + files.resolve("server.options"));
    }

    /** Returns the command that runs the launcher, without arguments. */
    public static List<String> launcherCommand() {
        return program(AotCache.options(), List.of());
    }

    /** Runs the launcher with the given arguments and waits for it to exit. */
    public static Commands.Result run(Duration timeout, String... arguments) {
        return run(timeout, List.of(), arguments);
    }

    /** Runs the launcher with additional JVM options and waits for it to exit. */
    public static Commands.Result run(Duration timeout, List<String> javaOptions, String... arguments) {
        List<String> command = new ArrayList<>(program(AotCache.options(), javaOptions));
        command.addAll(Arrays.asList(arguments));
        return Commands.tryRun(Path.of("."), timeout, command, Map.of());
    }

    /** Triggers the GC and native heap trim that an idle server performs every few minutes. */
    @Override
    public void trimMemory() {
        Await.until(
                "the JIT compilers are idle", Duration.ofMinutes(2), () -> compilerMemoryKib() < IDLE_COMPILERS_KIB);
        // GC.run would start a concurrent cycle, which leaves some garbage.
        var _ = jcmd("GC.class_histogram");
        var _ = jcmd("System.trim_native_heap");
    }

    /** Also fails if any run of the server has reported a leaked buffer. */
    @Override
    public void close() {
        super.close();
        if (Files.exists(logFile())) {
            try (Stream<String> lines = Files.lines(logFile(), StandardCharsets.ISO_8859_1)) {
                assertThat(lines.filter(line -> line.contains("LEAK: ")))
                        .as("buffers leaked by %s", this)
                        .isEmpty();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private long compilerMemoryKib() {
        return COMPILER_MEMORY
                .matcher(jcmd("VM.native_memory"))
                .results()
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .sum();
    }

    @Override
    public OptionalLong liveHeapBytes() {
        String info = jcmd("GC.class_histogram"); // exact; the used heap would include new allocation buffers
        Matcher used = HEAP_USED.matcher(info);
        if (!used.find()) {
            throw new AssertionError("no heap size in jcmd output: " + info);
        }
        return OptionalLong.of(Long.parseLong(used.group(1)));
    }

    private String jcmd(String command) {
        return Commands.run(
                Path.of("."), Duration.ofMinutes(1), List.of(javaTool("jcmd"), Long.toString(pid()), command));
    }

    protected static String javaTool(String name) {
        return Path.of(System.getProperty("java.home"), "bin", name).toString();
    }

    /**
     * Returns the existing entries of this JVM's class path, without test classes, whose configuration files the server
     * must not load.
     */
    public static List<Path> classPath() {
        return Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator, -1))
                .filter(entry -> !entry.endsWith("test-classes"))
                .map(Path::of)
                .filter(Files::exists)
                .toList();
    }

    /**
     * The AOT cache for server JVMs, like the one that the start script creates. It halves startup time, and nearly
     * every test starts a server. Thread-safe.
     *
     * <p>The cache is stored in {@code target/server-<JVM>.aot} and is valid only for the jars it was built from.
     * Before the modules are packaged the class path contains directories, which the JVM cannot archive, so servers
     * start without a cache.
     */
    private static final class AotCache {
        /** Writing the cache takes over a minute while the tests of other modules use the CPUs. */
        private static final Duration WRITE_TIMEOUT = Duration.ofMinutes(5);

        private static @Nullable List<String> options;

        private AotCache() {}

        /** Returns the JVM options that enable the cache, building it if necessary; empty if no cache can be built. */
        static synchronized List<String> options() {
            List<String> cached = options;
            if (cached == null) {
                cached = find();
                options = cached;
            }
            return cached;
        }

        private static List<String> find() {
            if (NightjarProcess.classPath().stream().anyMatch(Files::isDirectory)) {
                return List.of();
            }
            Path cache = ToolCache.module().resolve("target").resolve("server-%s.aot".formatted(Runtime.version()));
            try (FileChannel lock = FileChannel.open(
                    cache.resolveSibling("aot.lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                var _ = lock.lock(); // excludes other test JVMs; released with the channel
                if (!isUpToDate(cache)) {
                    build(cache);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return List.of("-XX:AOTCache=" + cache);
        }

        private static boolean isUpToDate(Path cache) throws IOException {
            if (!Files.exists(cache)) {
                return false;
            }
            for (Path jar : NightjarProcess.classPath()) {
                if (Files.getLastModifiedTime(jar).compareTo(Files.getLastModifiedTime(cache)) > 0) {
                    return false;
                }
            }
            return true;
        }

        /** Returns the JVM options that record classes but no method profiles, as the start script does. */
        private static List<String> recordingOptions(Path cache) {
            return List.of("-XX:AOTCacheOutput=" + cache, "-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTRecordTraining");
        }

        /** Builds the cache with a training run: a server handles a few requests and writes the cache on exit. */
        private static void build(Path cache) throws IOException {
            Path directory = FreshServer.newDirectory();
            Path output = directory.resolve("server.aot");
            try (ServerUnderTest server = new NightjarProcess(directory, List.of(), recordingOptions(output))) {
                server.start();
                try (ApiClient api = new ApiClient(server.endpoint());
                        WatchCall watch = WatchCall.open(api)) {
                    var _ = watch.createAndAwait(WatchCall.key("k"));
                    api.put("k", "v");
                    var _ = watch.next();
                    var _ = api.kv()
                            .range(RangeRequest.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("k"))
                                    .build());
                }
                var _ = server.terminate(WRITE_TIMEOUT);
            }
            Files.move(output, cache, StandardCopyOption.ATOMIC_MOVE);
            FreshServer.deleteTree(directory);
        }
    }
}
