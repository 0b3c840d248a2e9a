/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.text;

import java.math.BigInteger;

/** Formats numbers like etcdctl. */
public final class Numbers {
    private static final String[] SIZE_UNITS = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};

    private static final int UNIT_FACTOR = 1000;

    private Numbers() {}

    /** Formats a lease ID as signed, zero-padded hexadecimal. */
    public static String leaseId(long id) {
        return "%016x".formatted(BigInteger.valueOf(id));
    }

    /** Formats an unsigned byte count in SI units like etcdctl, with one decimal below 10: 999 B, 1.0 kB, 25 kB. */
    public static String size(long bytes) {
        double value = bytes >= 0 ? bytes : (bytes >>> 1) * 2.0;
        if (value < 10) {
            return bytes + " B";
        }
        int unit = 0;
        while (value >= UNIT_FACTOR && unit < SIZE_UNITS.length - 1) {
            value /= UNIT_FACTOR;
            unit++;
        }
        double tenths = Math.floor(value * 10 + 0.5);
        if (tenths < 100) {
            return (long) tenths / 10 + "." + (long) tenths % 10 + " " + SIZE_UNITS[unit];
        }
        return Math.round(Math.rint(tenths / 10)) + " " + SIZE_UNITS[unit];
    }
}
