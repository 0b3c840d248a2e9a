/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.StartException;
import dev.nightjar.config.Version;
import java.io.File;
import java.io.IOException;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("packaging")
class JdkFinderTest {
    private final Path root;
    private final Map<String, String> environment = new HashMap<>();
    private final Properties properties = new Properties();
    private final List<Path> runtimeJars = new ArrayList<>();

    JdkFinderTest(@TempDir Path directory) throws IOException {
        root = directory.toRealPath();
        jdk("usr/lib/jvm/java-17", "17.0.9");
        properties.setProperty("java.home", root.resolve("usr/lib/jvm/java-17").toString());
        properties.setProperty("java.specification.version", "17");
        properties.setProperty("os.name", "Linux");
        properties.setProperty("os.arch", "amd64");
        properties.setProperty("user.home", root.resolve("my home").toString());
        environment.put("ProgramFiles", root.resolve("Program Files").toString());
    }

    /** Returns the executable. */
    private Path jdk(String home, String version) throws IOException {
        Path java = Files.createDirectories(root.resolve(home).resolve("bin")).resolve("java");
        assertThat(Files.createFile(java).toFile().setExecutable(true)).isTrue();
        Files.writeString(
                root.resolve(home).resolve("release"), "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"" + version + "\"\n");
        return java;
    }

    private Path find(@Nullable String configured) throws IOException {
        try (URLClassLoader loader = RuntimeJars.loader(runtimeJars.toArray(Path[]::new))) {
            return new JdkFinder(new Host(environment, properties, root), loader)
                    .findJava(configured, root.resolve("cache").toString());
        }
    }

    private void addRuntimes(String... platforms) throws IOException {
        for (String platform : platforms) {
            runtimeJars.add(RuntimeJars.write(root, platform, RuntimeJars.FILES));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "usr/lib/jvm/temurin",
                "Library/Java/JavaVirtualMachines/temurin.jdk/Contents/Home",
                "opt/homebrew/opt/openjdk@25/libexec/openjdk.jdk/Contents/Home",
                "my home/.sdkman/candidates/java/25-tem",
                "my home/.jdks/temurin",
                "my home/.cache/nightjar/jdks/temurin-25",
                "my home/.cache/nightjar/jdks/temurin-25/Contents/Home",
                "my home/.gradle/jdks/adoptium-25/jdk-25+36",
                "Program Files/Eclipse Adoptium/jdk-25"
            })
    void finds_a_jdk_in_standard_locations(String home) throws IOException {
        Path java = jdk(home, "25");

        assertThat(find(null)).isEqualTo(java);
    }

    @Test
    void prefers_explicit_sources_and_version_25() throws IOException {
        Path later = jdk("opt/later", "26.0.1");
        assertThat(find(null)).isEqualTo(later);
        Path usual = jdk("opt/java/usual", "25.0.1");
        assertThat(find(null)).isEqualTo(usual);

        Path onPath = jdk("path", "25");
        Files.createSymbolicLink(Files.createDirectory(root.resolve("bin")).resolve("java"), onPath);
        environment.put("PATH", "missing" + File.pathSeparator + root.resolve("bin"));
        assertThat(find(null)).isEqualTo(onPath);

        Path toolchain = jdk("toolchain", "25");
        jdk("commented", "25");
        environment.put("TOOLS", root.toString());
        Files.writeString(Files.createDirectories(root.resolve("my home/.m2")).resolve("toolchains.xml"), """
                <toolchains>
                  <!-- <jdkHome>${env.TOOLS}/commented</jdkHome> -->
                  <toolchain><configuration><jdkHome> ${env.TOOLS}/toolchain </jdkHome></configuration></toolchain>
                </toolchains>
                """);
        assertThat(find(null)).isEqualTo(toolchain);

        Path actions = jdk("actions", "25");
        environment.put("JAVA_HOME_25_X64", root.resolve("actions").toString());
        assertThat(find(null)).isEqualTo(actions);

        Path javaHome = jdk("home", "25");
        environment.put("JAVA_HOME", root.resolve("home").toString());
        assertThat(find(null)).isEqualTo(javaHome);

        assertThat(find(root.resolve("opt/later").toString())).isEqualTo(later);
    }

    @Test
    void names_of_variables_ignore_case_on_windows() throws IOException {
        properties.setProperty("os.name", "Windows 11");
        environment.put("PROGRAMFILES", environment.remove("ProgramFiles"));
        Path java = jdk("Program Files/Java/jdk-25", "25");

        assertThat(find(null)).isEqualTo(java);
    }

    @ParameterizedTest
    @CsvSource({
        "Linux, amd64, debian_version, linux-x86_64, java",
        "Linux, amd64, alpine-release, linux-x86_64-alpine, java",
        "Linux, aarch64, debian_version, linux-aarch_64, java",
        "Mac OS X, x86_64, hosts, osx-x86_64, java",
        "Mac OS X, aarch64, hosts, osx-aarch_64, java",
        "Windows Server 2025, amd64, hosts, windows-x86_64, java.exe"
    })
    void picks_the_runtime_dependency_for_the_platform(
            String os, String arch, String etcFile, String platform, String executable) throws IOException {
        properties.setProperty("os.name", os);
        properties.setProperty("os.arch", arch);
        Files.createFile(Files.createDirectory(root.resolve("etc")).resolve(etcFile));
        addRuntimes(
                "linux-x86_64-alpine",
                "linux-x86_64",
                "linux-aarch_64",
                "osx-x86_64",
                "osx-aarch_64",
                "windows-x86_64");

        Path java = find(null);

        assertThat(java).hasFileName(executable).hasContent("launcher");
        assertThat(java.getName(java.getNameCount() - 3).toString()).matches(platform + "-[-0-9a-f]{36}");
    }

    @Test
    void runtime_dependency_comes_after_the_setting_and_before_installed_jdks() throws IOException {
        Path installed = jdk("opt/jdk25", "25");
        addRuntimes("osx-aarch_64");
        assertThat(find(null)).isEqualTo(installed);

        addRuntimes("linux-x86_64");
        assertThat(find(null)).startsWith(root.resolve("cache"));
        assertThat(find(root.resolve("opt/jdk25").toString())).isEqualTo(installed);
    }

    @Test
    void error_names_the_runtime_dependencies_of_other_platforms() throws IOException {
        addRuntimes("osx-aarch_64", "windows-x86_64");

        assertThatThrownBy(() -> find(null))
                .hasMessageContaining("nightjar-runtime for osx-aarch_64, windows-x86_64, but this is linux-x86_64");
    }

    @Test
    void wrong_setting_is_an_error_even_if_another_jdk_exists() throws IOException {
        jdk("opt/jdk25", "25");

        assertThatThrownBy(() -> find(root.resolve("usr/lib/jvm/java-17").toString()))
                .isInstanceOf(StartException.class)
                .hasMessageContainingAll("nightjar.java.home", "which is Java 17");
    }

    @Test
    void error_lists_remedies_and_searched_locations() throws IOException {
        jdk("usr/lib/jvm/old", "1.8.0_402");

        assertThatThrownBy(() -> find(null))
                .isInstanceOf(StartException.class)
                .hasMessageContainingAll(
                        "The tests run on Java 17",
                        "<classifier>linux-x86_64</classifier>",
                        "dev.nightjar:nightjar-runtime:" + Version.NIGHTJAR + ":linux-x86_64",
                        "NIGHTJAR_JAVA_HOME=",
                        "-Dnightjar.java.home=",
                        "JAVA_HOME: no JDK",
                        root.resolve("usr/lib/jvm") + ": Java 8, Java 17");
    }
}
