/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static dev.nightjar.junit.internal.Host.path;

import dev.nightjar.StartException;
import dev.nightjar.config.Version;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds a Java runtime for the child process. The versions of installed JDKs are read from the file {@code release}, so
 * no JVM is started.
 */
final class JdkFinder {
    static final int MIN_VERSION = 25;

    private static final Pattern VERSION = Pattern.compile("(?m)^JAVA_VERSION=\"?(?:1\\.)?(\\d{1,4})");
    private static final Pattern JDK_HOME = Pattern.compile("<jdkHome>\\s*([^<]*?)\\s*</jdkHome>");
    private static final Pattern COMMENT = Pattern.compile("(?s)<!--.*?-->");
    private static final Pattern PLACEHOLDER = Pattern.compile("\\$\\{([^}]+)}");

    private static final List<String> SYSTEM_DIRECTORIES = List.of(
            "usr/lib/jvm",
            "usr/lib64/jvm",
            "usr/java",
            "usr/local/java",
            "usr/local/lib/jvm",
            "opt/java",
            "opt/jdk",
            "opt",
            "Library/Java/JavaVirtualMachines",
            "opt/homebrew/opt",
            "usr/local/opt",
            "home/linuxbrew/.linuxbrew/opt");
    private static final List<String> USER_DIRECTORIES = List.of(
            ".sdkman/candidates/java",
            ".jdks",
            ".gradle/jdks",
            ".m2/jdks",
            ".asdf/installs/java",
            ".local/share/mise/installs/java",
            ".jenv/versions",
            "Library/Java/JavaVirtualMachines",
            "scoop/apps");
    private static final List<String> WINDOWS_VENDORS =
            List.of("Java", "Eclipse Adoptium", "Microsoft", "Amazon Corretto", "Zulu", "BellSoft", "Semeru");

    /** Possible locations of the JDK home, relative to an installation directory. */
    private static final List<String> LAYOUTS =
            List.of("", "Contents/Home", "libexec/openjdk.jdk/Contents/Home", "libexec", "current");

    private final Host host;
    private final Map<String, String> environment;
    private final ClassLoader loader;

    /** A search location and the JDKs found there. */
    private record Source(String name, List<Jdk> jdks) {}

    private record Jdk(Path java, int version) {}

    /** @param loader the class loader that may have {@code nightjar-runtime} */
    JdkFinder(Host host, ClassLoader loader) {
        this.host = host;
        this.environment = host.environment();
        this.loader = loader;
    }

    /**
     * Returns the {@code java} executable of the configured JDK, or else of {@code nightjar-runtime} for this platform,
     * or else of the first installed JDK 25, or else of a later one.
     *
     * @throws StartException if there is none
     */
    Path findJava(@Nullable String configuredHome, @Nullable String configuredCache) {
        if (configuredHome != null) {
            return configured(configuredHome);
        }
        List<RuntimeArtifact> runtimes = RuntimeArtifact.findAll(loader);
        for (RuntimeArtifact runtime : runtimes) {
            if (runtime.platform().equals(host.platform())) {
                return RuntimeCache.unpack(runtime, host, configuredCache);
            }
        }
        List<Source> sources = sources();
        return sources.stream()
                .flatMap(source -> source.jdks().stream())
                .filter(jdk -> jdk.version() >= MIN_VERSION)
                .sorted(Comparator.comparingInt(Jdk::version))
                .findFirst()
                .orElseThrow(() -> new StartException(notFoundMessage(runtimes, sources), null))
                .java();
    }

    private static Path configured(String home) {
        Optional<Jdk> jdk = path(home).flatMap(JdkFinder::inPackage).findFirst();
        if (jdk.isPresent() && jdk.get().version() >= MIN_VERSION) {
            return jdk.get().java();
        }
        throw new StartException(
                "The setting " + Launcher.JAVA_HOME + " (or " + Launcher.variable(Launcher.JAVA_HOME) + ") is " + home
                        + ", which is "
                        + jdk.map(old -> "Java " + old.version()).orElse("not a JDK")
                        + ". Set it to the directory of a JDK " + MIN_VERSION
                        + " (the one that contains bin/java), or remove it to let Nightjar search.",
                null);
    }

    private List<Source> sources() {
        List<Source> sources = new ArrayList<>();
        sources.add(homes("this JVM", path(host.property("java.home"))));
        sources.add(homes("JAVA_HOME", path(environment.get("JAVA_HOME"))));
        sources.add(homes(
                "JAVA_HOME_* (GitHub Actions)",
                environment.entrySet().stream()
                        .filter(variable -> variable.getKey().startsWith("JAVA_HOME_"))
                        .sorted(Comparator.comparing(variable -> !isForThisCpu(variable.getKey())))
                        .flatMap(variable -> path(variable.getValue()))));
        Path user = Path.of(host.property("user.home"));
        Path toolchains = user.resolve(".m2").resolve("toolchains.xml");
        sources.add(homes(toolchains.toString(), toolchainHomes(toolchains)));
        sources.add(homes("PATH", pathHomes()));
        directories(user)
                .distinct()
                .forEach(directory -> sources.add(homes(directory.toString(), packages(directory))));
        return sources;
    }

    private boolean isForThisCpu(String variable) {
        boolean arm = variable.endsWith("ARM64") || variable.endsWith("AARCH64");
        return arm == host.property("os.arch").equals("aarch64");
    }

    private Stream<Path> directories(Path user) {
        return Stream.of(
                        SYSTEM_DIRECTORIES.stream().map(host.root()::resolve),
                        USER_DIRECTORIES.stream().map(user::resolve),
                        host.scriptCache().map(cache -> cache.resolve("jdks")),
                        path(environment.get("SDKMAN_DIR")).map(sdkman -> sdkman.resolve("candidates/java")),
                        path(environment.get("GRADLE_USER_HOME")).map(gradle -> gradle.resolve("jdks")),
                        path(environment.get("ProgramFiles"))
                                .flatMap(programs -> WINDOWS_VENDORS.stream().map(programs::resolve)))
                .flatMap(paths -> paths);
    }

    /** Returns the subdirectories in descending name order. Gradle unpacks archives one level deeper. */
    private static Stream<Path> packages(Path directory) {
        return directory.endsWith("jdks")
                ? children(directory).flatMap(child -> Stream.concat(Stream.of(child), children(child)))
                : children(directory);
    }

    private static Stream<Path> children(Path directory) {
        try (Stream<Path> children = Files.list(directory)) {
            return children.sorted(Comparator.reverseOrder()).toList().stream();
        } catch (IOException | UncheckedIOException missing) {
            return Stream.empty();
        }
    }

    private Stream<Path> toolchainHomes(Path file) {
        return JDK_HOME.matcher(COMMENT.matcher(read(file)).replaceAll(""))
                .results()
                .map(home -> PLACEHOLDER
                        .matcher(home.group(1).replace("&amp;", "&"))
                        .replaceAll(placeholder -> Matcher.quoteReplacement(lookUp(placeholder.group(1)))))
                .flatMap(Host::path);
    }

    private String lookUp(String placeholder) {
        return placeholder.startsWith("env.")
                ? environment.getOrDefault(placeholder.substring("env.".length()), "")
                : host.property(placeholder);
    }

    private Stream<Path> pathHomes() {
        String directories = environment.getOrDefault("PATH", "");
        return Stream.of(directories.split(File.pathSeparator, -1))
                .flatMap(Host::path)
                .flatMap(bin -> executable(bin).stream())
                .map(java -> java.resolve("../..").normalize());
    }

    private static Source homes(String name, Stream<Path> candidates) {
        return new Source(name, candidates.flatMap(JdkFinder::inPackage).toList());
    }

    private static Stream<Jdk> inPackage(Path directory) {
        return LAYOUTS.stream().map(directory::resolve).flatMap(home -> {
            Matcher version = VERSION.matcher(read(home.resolve("release")));
            return version.find()
                    ? executable(home.resolve("bin"))
                            .map(java -> new Jdk(java, Integer.parseInt(version.group(1))))
                            .stream()
                    : Stream.empty();
        });
    }

    private static Optional<Path> executable(Path bin) {
        try {
            for (Path java : List.of(bin.resolve("java"), bin.resolve("java.exe"))) {
                if (Files.isRegularFile(java) && Files.isExecutable(java)) {
                    return Optional.of(java.toRealPath());
                }
            }
            return Optional.empty();
        } catch (IOException unreadable) {
            return Optional.empty();
        }
    }

    private static String read(Path file) {
        try {
            return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        } catch (IOException missing) {
            return "";
        }
    }

    private String notFoundMessage(List<RuntimeArtifact> runtimes, List<Source> sources) {
        String platforms = runtimes.stream().map(RuntimeArtifact::platform).collect(Collectors.joining(", "));
        String searched = sources.stream()
                .map(source -> "  " + source.name() + ": " + versions(source))
                .collect(Collectors.joining("\n"));
        return """
                Nightjar's server needs Java 25. The tests run on Java %s, so it has to run in a child process, \
                but no Java 25 was found. Your project can stay on its Java version.

                %s
                  <dependency>
                    <groupId>dev.nightjar</groupId>
                    <artifactId>nightjar-runtime</artifactId>
                    <version>%3$s</version>
                    <classifier>%4$s</classifier>
                    <scope>test</scope>
                  </dependency>
                or in Gradle:
                  testRuntimeOnly("dev.nightjar:nightjar-runtime:%3$s:%4$s")

                Or install a JDK 25, for example:
                  SDKMAN:          sdk install java 25-tem
                  Debian, Ubuntu:  apt-get install openjdk-25-jre-headless
                  macOS:           brew install openjdk@25
                  Windows:         winget install EclipseAdoptium.Temurin.25.JDK
                  GitHub Actions:  list 25 before your own version in java-version of actions/setup-java

                Or, if you have one in another place, do one of these:
                  set the environment variable %5$s=/path/to/jdk-25
                  pass -D%6$s=/path/to/jdk-25 to the test JVM, or set that in junit-platform.properties
                  add it to ~/.m2/toolchains.xml

                Searched:
                %7$s""".formatted(
                        host.property("java.specification.version"),
                        runtimes.isEmpty()
                                ? "Add this test dependency, which contains a Java runtime for the server:"
                                : "The class path has nightjar-runtime for " + platforms + ", but this is "
                                        + host.platform() + ". Add this test dependency too:",
                        Version.NIGHTJAR, // a constant, so the server's class is not loaded
                        host.platform(),
                        Launcher.variable(Launcher.JAVA_HOME),
                        Launcher.JAVA_HOME,
                        searched);
    }

    private static String versions(Source source) {
        return source.jdks().isEmpty()
                ? "no JDK"
                : source.jdks().stream()
                        .map(jdk -> "Java " + jdk.version())
                        .distinct()
                        .collect(Collectors.joining(", "));
    }
}
