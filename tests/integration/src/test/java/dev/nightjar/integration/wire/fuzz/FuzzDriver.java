/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

/** The entry points that Jazzer calls, in the JVM that {@link JazzerProcess} starts. */
public final class FuzzDriver {
    /** System property: the name of the target. */
    static final String TARGET_PROPERTY = "nightjar.fuzz.target";

    private static final FuzzTarget TARGET = FuzzTarget.named(System.getProperty(TARGET_PROPERTY, ""));
    private static final CostOracle ORACLE = new CostOracle(TARGET);

    private FuzzDriver() {}

    public static void fuzzerInitialize() throws Exception {
        TARGET.prepare(true);
        TARGET.checkValidRequest();
    }

    public static void fuzzerTestOneInput(byte[] input) throws Exception {
        ORACLE.check(input);
    }

    /** Runs in a shutdown hook, where Jazzer would respond to an exception with a System.exit that blocks forever. */
    public static void fuzzerTearDown() {
        try {
            TARGET.close();
        } catch (RuntimeException | Error e) {
            e.printStackTrace(); // the test reports the end of standard error
            Runtime.getRuntime().halt(1);
        }
    }
}
