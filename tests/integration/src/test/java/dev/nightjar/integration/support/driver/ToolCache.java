/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/**
 * Caches tools built from {@code tests/integration/clients} in {@code ~/.cache/nightjar/tools}, keyed by name and a hash of
 * the inputs. All checkouts share it, so these must cover everything that the result depends on. Thread-safe.
 */
public final class ToolCache {
    /** Serializes builds within this JVM. May be held for minutes. */
    private static final ReentrantLock BUILD_LOCK = new ReentrantLock();

    private ToolCache() {}

    /** Returns the {@code tests/integration/clients} directory of the source tree. */
    public static Path clients() {
        Path clients = module().resolve("clients");
        if (!Files.isDirectory(clients)) {
            throw new AssertionError("not running in the source tree; missing " + clients.toAbsolutePath());
        }
        return clients;
    }

    /** Returns the module directory, which is the working directory of tests. */
    public static Path module() {
        return Path.of("").toAbsolutePath();
    }

    /**
     * Installs the locked npm packages of a directory in {@code tests/integration/clients}, and returns their {@code NODE_PATH}.
     */
    public static Path nodeModules(String client) {
        Path source = clients().resolve(client);
        List<Path> manifests = List.of(source.resolve("package.json"), source.resolve("package-lock.json"));
        return get(client + "-client", manifests, target -> installNodeModules(manifests, target))
                .resolve("node_modules");
    }

    private static void installNodeModules(List<Path> manifests, Path target) {
        try {
            for (Path manifest : manifests) {
                Files.copy(manifest, target.resolve(manifest.getFileName()));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        var _ = Commands.run(
                target,
                Duration.ofMinutes(10),
                List.of("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"));
    }

    /** Installs the pinned Python packages of a directory in {@code tests/integration/clients}, and returns their {@code PYTHONPATH}. */
    public static Path pythonPackages(String client) {
        Path lock = clients().resolve(client).resolve("requirements.txt");
        String version = Commands.run(module(), Duration.ofMinutes(1), List.of("python3", "--version"));
        return get(
                client + "-" + version.strip().replace(' ', '-'), // compiled packages work with only one version
                List.of(lock),
                target -> Commands.run(
                        target,
                        Duration.ofMinutes(10),
                        List.of(
                                "python3",
                                "-m",
                                "pip",
                                "install",
                                "--quiet",
                                "--no-deps",
                                "--target=" + target,
                                "--requirement=" + lock)));
    }

    /** Installs the pinned conda packages of a directory in {@code tests/integration/clients}, and returns their {@code bin}. */
    public static Path condaPrograms(String client, String... options) {
        Path packages = clients().resolve(client).resolve("conda-packages.txt");
        return get(client, List.of(packages), target -> {
                    List<String> command = new ArrayList<>(List.of(
                            "micromamba",
                            "create",
                            "--yes",
                            "--quiet",
                            "--override-channels",
                            "--channel=conda-forge",
                            "--prefix=" + target.resolve("env"),
                            // The directory is renamed afterwards, and PostgreSQL has its paths compiled in.
                            "--relocate-prefix=" + target.resolveSibling(entryName(client, List.of(packages)) + "/env"),
                            "--file=" + packages));
                    command.addAll(List.of(options));
                    var _ = Commands.run(target, Duration.ofMinutes(10), command);
                })
                .resolve("env/bin");
    }

    /** Returns the directory that {@code build} produces from {@code inputs}, building it if it is not cached. */
    public static Path get(String name, List<Path> inputs, Consumer<Path> build) {
        Path tools = userCache().resolve("nightjar/tools");
        BUILD_LOCK.lock();
        try (FileChannel lock = FileChannel.open(
                Files.createDirectories(tools).resolve(name + ".lock"),
                StandardOpenOption.CREATE,
                StandardOpenOption.WRITE)) {
            var _ = lock.lock(); // excludes other test JVMs; released with the channel
            Path cached = tools.resolve(entryName(name, inputs));
            if (!Files.isDirectory(cached)) {
                Path staging = tools.resolve(name + ".staging"); // a failed build leaves it behind
                var _ = Commands.run(tools, Duration.ofMinutes(1), List.of("rm", "-rf", staging.toString()));
                build.accept(Files.createDirectory(staging));
                Files.move(staging, cached, StandardCopyOption.ATOMIC_MOVE);
            }
            return cached;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            BUILD_LOCK.unlock();
        }
    }

    private static Path userCache() {
        String configured = System.getenv().getOrDefault("XDG_CACHE_HOME", "");
        return configured.isEmpty()
                ? Path.of(System.getenv().getOrDefault("HOME", System.getProperty("user.home")), ".cache")
                : Path.of(configured).toAbsolutePath();
    }

    private static String entryName(String name, List<Path> inputs) {
        try {
            MessageDigest sha = MessageDigest.getInstance("SHA-256");
            for (Path input : inputs) {
                sha.update(Files.readAllBytes(input));
            }
            return name + "-" + HexFormat.of().formatHex(sha.digest(), 0, 8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }
}
