/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/**
 * Locates the artifacts that this build would publish. They exist only in the suite {@code packaging}; see
 * tests/integration/pom.xml.
 */
public final class PublishedArtifacts {

    /** The published modules with classes. */
    static final List<String> MODULES = List.of("api", "client", "embedded", "junit", "spring-boot-starter");

    private PublishedArtifacts() {}

    public static String version() {
        return Objects.requireNonNull(System.getProperty("nightjar.version"), "run this test with ./mvnw verify");
    }

    /** Returns the published jar of one of the {@link #MODULES}. */
    public static Path jar(String module) {
        return target(module).resolve("nightjar-" + module + "-" + version() + ".jar");
    }

    /** Returns the jar of {@code nightjar-runtime} for this platform. */
    static Path runtimeJar() throws IOException {
        try (var jars = Files.newDirectoryStream(target("runtime"), "*-" + version() + "-*.jar")) {
            return jars.iterator().next();
        }
    }

    /** Returns the published POM of one of the {@link #MODULES}, of the runtime, or of the BOM. */
    public static Path pom(String module) {
        return target(module).resolve("published-pom.xml");
    }

    private static Path target(String module) {
        return ToolCache.module()
                .resolve(module.equals("api") ? "../../common" : "../../libraries")
                .resolve(module)
                .resolve("target");
    }
}
