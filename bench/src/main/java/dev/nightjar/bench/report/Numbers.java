/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.report;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Locale;

/** Formats measured values. */
final class Numbers {
    private Numbers() {}

    /** Rounds to significant digits and groups thousands, as in 12,300 and 0.0456. */
    static String format(double value, int digits) {
        BigDecimal rounded = BigDecimal.valueOf(value).round(new MathContext(digits));
        int decimals = value == 0 ? 0 : Math.max(0, rounded.scale() + digits - rounded.precision());
        return String.format(Locale.ROOT, "%,." + decimals + "f", rounded);
    }

    static String format(double value) {
        return format(value, 3);
    }

    static String ratio(double value) {
        return format(value, 2) + "×";
    }
}
