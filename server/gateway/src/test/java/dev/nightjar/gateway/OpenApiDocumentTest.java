/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Checks that {@code openapi.json} is up to date. Run with {@code -Dnightjar.write.docs=true} to regenerate it. */
class OpenApiDocumentTest {
    private static final Path PAGE = Path.of("../..", "docs", "reference", "openapi.json");

    @Test
    void checked_in_document_matches_the_generated_one() throws IOException {
        if (Boolean.getBoolean("nightjar.write.docs")) {
            Files.writeString(PAGE, OpenApi.DOCUMENT);
        }
        assertThat(Files.readString(PAGE))
                .as("stale document: run ./mvnw -pl server/gateway -am test -Dnightjar.write.docs=true")
                .isEqualTo(OpenApi.DOCUMENT);
    }
}
