/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;

/** The outcome of running the command line in this JVM. */
record Invocation(int status, String output) {
    static Invocation of(String... args) {
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output);
        int status = new Bench(Path.of(".."), Scenarios.all()).execute(writer, writer, args);
        return new Invocation(status, output.toString());
    }
}
