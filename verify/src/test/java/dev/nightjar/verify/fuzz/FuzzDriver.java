/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fuzz;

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

    public static void fuzzerTearDown() {
        TARGET.close();
    }
}
