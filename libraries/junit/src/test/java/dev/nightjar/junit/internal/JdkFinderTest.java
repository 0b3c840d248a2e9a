/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.StartException;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JdkFinderTest {
    private final Path root;
    private final Map<String, String> environment = new HashMap<>();
    private final Properties properties = new Properties();

    JdkFinderTest(@TempDir Path directory) throws IOException {
        root = directory.toRealPath();
        jdk("usr/lib/jvm/java-17", "17.0.9");
        properties.setProperty("java.home", root.resolve("usr/lib/jvm/java-17").toString());
        properties.setProperty("java.specification.version", "17");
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

    private Path find(@Nullable String configured) {
        return new JdkFinder(environment, properties, root).findJava(configured);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "usr/lib/jvm/temurin",
                "Library/Java/JavaVirtualMachines/temurin.jdk/Contents/Home",
                "opt/homebrew/opt/openjdk@25/libexec/openjdk.jdk/Contents/Home",
                "my home/.sdkman/candidates/java/25-tem",
                "my home/.jdks/temurin",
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
                        "NIGHTJAR_JAVA_HOME=",
                        "-Dnightjar.java.home=",
                        "JAVA_HOME: no JDK",
                        root.resolve("usr/lib/jvm") + ": Java 8, Java 17");
    }
}
