/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.nightjar.StartException;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("packaging")
class RuntimeCacheTest {
    private static final String PLATFORM = "linux-x86_64";

    private final Path root;
    private final Path cache;
    private final Path jar;
    private final URLClassLoader loader;
    private final RuntimeArtifact runtime;
    private final Map<String, String> environment = new HashMap<>();
    private final Properties properties = new Properties();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    RuntimeCacheTest(@TempDir Path directory) throws IOException {
        root = directory;
        cache = root.resolve("my cache");
        jar = RuntimeJars.write(root, PLATFORM, RuntimeJars.FILES);
        loader = RuntimeJars.loader(jar);
        runtime = RuntimeArtifact.findAll(loader).get(0);
        properties.setProperty("user.name", "?");
        properties.setProperty("user.home", root.resolve("my home").toString());
        properties.setProperty(
                "java.io.tmpdir", Files.createDirectory(root.resolve("tmp")).toString());
    }

    @AfterEach
    void close() throws IOException {
        threads.shutdownNow();
        loader.close();
    }

    private Path unpack(@Nullable String configured) {
        return RuntimeCache.unpack(runtime, new Host(environment, properties, root), configured);
    }

    private static Path assertComplete(Path java) {
        Path home = java.resolve("../..").normalize();
        RuntimeJars.FILES.forEach((path, text) -> assertThat(home.resolve(path)).hasContent(text));
        assertThat(java).isExecutable();
        assertThat(home.resolve("lib/jspawnhelper")).isExecutable();
        assertThat(home.resolve(".partial")).doesNotExist();
        return home;
    }

    /** Returns a class loader that reports each file of the runtime before it is read. */
    private static ClassLoader observed(ClassLoader parent, Consumer<String> observer) {
        return new ClassLoader(parent) {
            @Override
            public @Nullable InputStream getResourceAsStream(String name) {
                observer.accept(name);
                return parent.getResourceAsStream(name);
            }
        };
    }

    @Test
    void complete_runtime_is_used_without_writing() throws IOException {
        Path java = runtime.unpack(cache);
        Path lock = assertComplete(java).resolve(".lock");
        Files.delete(lock);

        assertThat(runtime.unpack(cache)).isEqualTo(java);
        assertThat(lock).doesNotExist();
    }

    @Test
    void other_contents_get_another_directory() throws IOException {
        Map<String, String> files = new HashMap<>(RuntimeJars.FILES);
        files.put("lib/modules", "CLASSES");
        Path java = runtime.unpack(cache);

        try (URLClassLoader other = RuntimeJars.loader(RuntimeJars.write(root, PLATFORM, files))) {
            assertThat(RuntimeArtifact.findAll(other).get(0).unpack(cache)).isNotEqualTo(java);
        }
        assertComplete(java);
    }

    @Test
    void damaged_files_are_replaced_and_the_others_are_not_touched() throws IOException {
        Path java = runtime.unpack(cache);
        Path home = assertComplete(java);
        Files.setLastModifiedTime(java, FileTime.fromMillis(0));
        Directories.delete(home.resolve("legal"));
        Files.writeString(home.resolve("lib/modules"), "cl");
        Files.writeString(home.resolve(".partial"), "left by a killed JVM");
        home.resolve("lib/jspawnhelper").toFile().setExecutable(false, false);

        assertComplete(runtime.unpack(cache));
        assertThat(Files.getLastModifiedTime(java).toMillis()).isZero();
    }

    @Test
    void threads_with_their_own_class_loaders_write_each_file_once() throws Exception {
        Queue<String> reads = new ConcurrentLinkedQueue<>();
        ClassLoader resources = observed(loader, reads::add);
        CyclicBarrier start = new CyclicBarrier(4);
        List<Callable<Path>> tasks = new ArrayList<>();
        for (int i = 0; i < start.getParties(); i++) {
            tasks.add(() -> {
                try (URLClassLoader copy =
                        RuntimeJars.loader(location(RuntimeArtifact.class), location(StartException.class))) {
                    Class<?> type = copy.loadClass(RuntimeArtifact.class.getName());
                    Method findAll = type.getDeclaredMethod("findAll", ClassLoader.class);
                    Method unpack = type.getDeclaredMethod("unpack", Path.class);
                    Method.setAccessible(new Method[] {findAll, unpack}, true);
                    Object artifact = ((List<?>) Objects.requireNonNull(findAll.invoke(null, resources))).get(0);
                    start.await(1, TimeUnit.MINUTES);
                    return assertComplete((Path) Objects.requireNonNull(unpack.invoke(artifact, cache)));
                }
            });
        }

        for (Future<Path> home : threads.invokeAll(tasks)) {
            assertThat(home.get()).startsWith(cache);
        }
        assertThat(reads).hasSize(RuntimeJars.FILES.size());
    }

    private static Path location(Class<?> type) throws Exception {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
    }

    @Test
    void waits_for_another_jvm_and_finishes_its_work_when_it_is_killed() throws Exception {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        ProcessBuilder builder = new ProcessBuilder(java, StuckWriter.class.getName(), jar.toString(), cache.toString())
                .redirectErrorStream(true);
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        Process writer = builder.start();
        Future<Path> unpacked;
        try {
            assertThat(writer.inputReader(StandardCharsets.UTF_8).lines().anyMatch("stuck"::equals))
                    .isTrue();
            unpacked = threads.submit(() -> runtime.unpack(cache));
            assertThatThrownBy(() -> unpacked.get(200, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
        } finally {
            writer.destroyForcibly().waitFor();
        }

        assertComplete(unpacked.get());
    }

    /** Unpacks all files but the last, and then waits. */
    static final class StuckWriter {
        private StuckWriter() {}

        public static void main(String[] arguments) throws IOException {
            PrintStream out = System.out;
            ClassLoader resources = observed(RuntimeJars.loader(Path.of(arguments[0])), name -> {
                if (name.endsWith("lib/modules")) {
                    out.println("stuck");
                    try {
                        System.in.transferTo(out);
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                }
            });
            RuntimeArtifact.findAll(resources).get(0).unpack(Path.of(arguments[1]));
        }
    }

    @ParameterizedTest
    @CsvSource({
        "Linux, UNRELATED, my home/.cache",
        "Linux, XDG_CACHE_HOME, variable",
        "Mac OS X, UNRELATED, my home/Library/Caches",
        "Windows 11, UNRELATED, my home/AppData/Local",
        "Windows 11, LocalAppData, variable"
    })
    void default_is_the_cache_directory_of_the_platform(String os, String variable, String expected) {
        properties.setProperty("os.name", os);
        environment.put(variable, root.resolve("variable").toString());

        assertThat(assertComplete(unpack(null))).startsWith(root.resolve(expected + "/nightjar"));
    }

    @Test
    void temporary_directory_replaces_an_unwritable_or_missing_home() throws IOException {
        Files.createFile(root.resolve("my home")); // unlike permissions, this stops root too
        Path java = unpack(null);
        assertThat(assertComplete(java)).startsWith(root.resolve("tmp"));

        properties.setProperty("user.home", "?");
        assertThat(unpack(null)).isEqualTo(java);
    }

    @Test
    void temporary_directory_is_private_and_a_planted_link_is_refused() throws IOException {
        // Not @DisabledOnOs, which would skip close() and leave the jar open.
        assumeFalse(OS.WINDOWS.isCurrentOs(), "each user has a temporary directory");
        properties.remove("user.home");
        Path directory = root.resolve("tmp/nightjar-cache-_");
        assertThat(unpack(null)).startsWith(directory);
        assertThat(Files.getPosixFilePermissions(directory))
                .allMatch(permission -> permission.name().startsWith("OWNER"));

        Files.createSymbolicLink(directory, Files.move(directory, root.resolve("planted")));
        assertThatThrownBy(() -> unpack(null)).hasMessageContaining("it is a link");
    }

    @Test
    void configured_directory_has_no_fallback() throws IOException {
        assertThat(unpack(cache.toString())).startsWith(cache);

        String unwritable = Files.createFile(root.resolve("file")).toString();
        assertThatThrownBy(() -> unpack(unwritable))
                .isInstanceOf(StartException.class)
                .hasMessageContainingAll("nightjar.cache.dir", "NIGHTJAR_CACHE_DIR", unwritable);
    }
}
