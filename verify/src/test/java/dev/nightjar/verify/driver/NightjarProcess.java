/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Nightjar from the classes of this build, in a JVM of its own, or any other way to start it that the system property
 * {@value #COMMAND_PROPERTY} names (a start script, say). Owned by the test's thread.
 */
public final class NightjarProcess extends ServerUnderTest {
    /** System property: program, and arguments separated by blanks, to start instead of the classes of this build. */
    public static final String COMMAND_PROPERTY = "nightjar.verify.command";

    private static final Pattern HEAP_USED = Pattern.compile("(?m)^Total +\\d+ +(\\d+)");

    /** What the compilers hold while they work, and what is kept for a few seconds for the next to work. */
    private static final Pattern COMPILERS =
            Pattern.compile("(?:Compiler|Arena Chunk) \\(reserved=\\d+KB, committed=(\\d+)KB");

    private static final long IDLE_COMPILERS_KIB = 2 << 10;

    private static final String MAIN_CLASS = "dev.nightjar.launcher.Main";

    /** The one that the script has not: it tells what the compilers hold. */
    private static final String MEMORY_TRACKING = "-XX:NativeMemoryTracking=summary";

    /** Unless a test gives the heap another size. */
    private static final List<String> HEAP_FLOOR = List.of("-XX:InitialHeapSize=128m", "-XX:MinHeapSize=128m");

    private final List<String> archiveOptions;

    NightjarProcess(Path directory, List<String> flags) {
        this(directory, flags, ClassArchive.options());
    }

    /** @param archiveOptions what the JVM is to do with an archive of classes: use one or make one */
    NightjarProcess(Path directory, List<String> flags, List<String> archiveOptions) {
        super(directory, flags);
        this.archiveOptions = archiveOptions;
    }

    @Override
    protected List<String> program() {
        return program(archiveOptions, javaOptions());
    }

    private static List<String> program(List<String> archiveOptions, List<String> javaOptions) {
        String override = System.getProperty(COMMAND_PROPERTY, "").strip();
        if (!override.isEmpty()) {
            return Arrays.asList(override.split(" +", -1));
        }
        List<String> command = new ArrayList<>();
        command.add(javaTool("java"));
        command.addAll(shippedOptions());
        command.add(MEMORY_TRACKING);
        if (javaOptions.stream().noneMatch(option -> option.startsWith("-Xmx"))) {
            command.addAll(HEAP_FLOOR);
        }
        command.addAll(archiveOptions);
        command.addAll(javaOptions);
        String jars = classPath().stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator));
        command.addAll(List.of("-cp", jars, MAIN_CLASS));
        return command;
    }

    /** Those of the start script, so that what is measured here is what users get. */
    private static List<String> shippedOptions() {
        Path files = ToolCache.module().resolve("../dist/tree/lib");
        List<String> names = Files.exists(Path.of("/proc/self"))
                ? List.of("common", "server", "linux")
                : List.of("common", "server");
        return names.stream()
                .map(name -> "@" + files.resolve(name + ".options"))
                .toList();
    }

    /** Runs the program with other words than those that start a server, to its end. */
    public static Commands.Result run(Duration limit, String... arguments) {
        return run(limit, List.of(), arguments);
    }

    /** The same with more options for the JVM. */
    public static Commands.Result run(Duration limit, List<String> javaOptions, String... arguments) {
        List<String> command = new ArrayList<>(program(ClassArchive.options(), javaOptions));
        command.addAll(Arrays.asList(arguments));
        return Commands.attempt(Path.of("."), limit, command, Map.of());
    }

    /** What the server does by itself every few minutes when there is little to do, at once. */
    @Override
    public void settleMemory() {
        Await.until("compilers at rest", Duration.ofMinutes(2), () -> compilersKib() < IDLE_COMPILERS_KIB);
        // GC.run would be concurrent, and leave some garbage.
        var _ = jcmd("GC.class_histogram");
        var _ = jcmd("System.trim_native_heap");
    }

    private long compilersKib() {
        return COMPILERS
                .matcher(jcmd("VM.native_memory"))
                .results()
                .mapToLong(found -> Long.parseLong(found.group(1)))
                .sum();
    }

    @Override
    public OptionalLong liveHeapBytes() {
        String info = jcmd("GC.class_histogram"); // exact; the used heap would include new allocation buffers
        Matcher used = HEAP_USED.matcher(info);
        if (!used.find()) {
            throw new AssertionError("jcmd does not tell the size of the heap: " + info);
        }
        return OptionalLong.of(Long.parseLong(used.group(1)));
    }

    private String jcmd(String command) {
        return Commands.run(
                Path.of("."), Duration.ofMinutes(1), List.of(javaTool("jcmd"), Long.toString(pid()), command));
    }

    private static String javaTool(String name) {
        return Path.of(System.getProperty("java.home"), "bin", name).toString();
    }

    /**
     * What there is of this JVM's class path, without the tests, whose configuration files the server must not find.
     */
    public static List<Path> classPath() {
        return Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator, -1))
                .filter(entry -> !entry.endsWith("test-classes"))
                .map(Path::of)
                .filter(Files::exists)
                .toList();
    }

    /**
     * The archive of loaded classes that makes starts twice as fast, as the start script makes one for users: nearly
     * every test starts a server. Any thread; one archive is made at a time.
     *
     * <p>It lies at {@code target/server-<JVM>.aot} and fits the jars that it was made from. Before the modules are
     * packed there are folders on the class path, which a JVM does not archive: servers start without one then.
     */
    private static final class ClassArchive {
        private static @Nullable List<String> options;

        private ClassArchive() {}

        /** The options of a JVM that make it use the archive; none if there can be no archive. */
        static synchronized List<String> options() {
            List<String> known = options;
            if (known == null) {
                known = find();
                options = known;
            }
            return known;
        }

        private static List<String> find() {
            if (NightjarProcess.classPath().stream().anyMatch(Files::isDirectory)) {
                return List.of();
            }
            Path archive = ToolCache.module().resolve("target").resolve("server-%s.aot".formatted(Runtime.version()));
            try {
                if (!isOfThisBuild(archive)) {
                    make(archive);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return List.of("-XX:AOTCache=" + archive);
        }

        private static boolean isOfThisBuild(Path archive) throws IOException {
            if (!Files.exists(archive)) {
                return false;
            }
            for (Path jar : NightjarProcess.classPath()) {
                if (Files.getLastModifiedTime(jar).compareTo(Files.getLastModifiedTime(archive)) > 0) {
                    return false;
                }
            }
            return true;
        }

        /** Classes alone, as the start script has them recorded. */
        private static List<String> recording(Path archive) {
            return List.of("-XX:AOTCacheOutput=" + archive, "-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTRecordTraining");
        }

        /** A server that answers its first requests and is asked to end leaves the archive. */
        private static void make(Path archive) throws IOException {
            Path directory = FreshServer.newDirectory();
            Path made = directory.resolve("server.aot");
            try (ServerUnderTest server = new NightjarProcess(directory, List.of(), recording(made))) {
                server.start();
                try (ApiClient api = new ApiClient(server.endpoint());
                        WatchCall watch = WatchCall.open(api)) {
                    var _ = watch.created(WatchCall.key("k"));
                    api.put("k", "v");
                    var _ = watch.next();
                    var _ = api.kv()
                            .range(RangeRequest.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("k"))
                                    .build());
                }
                var _ = server.terminate();
            }
            Files.move(made, archive, StandardCopyOption.ATOMIC_MOVE);
            FreshServer.deleteTree(directory);
        }
    }
}
