/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.layering;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The methods that modify the store. */
final class StoreWrites {
    private static final String STORE = "dev.nightjar.mvcc.StoreWriter";

    /** Methods that write, compact, commit or publish keys. */
    static final Map<String, Set<String>> KEYS = Map.of(
            STORE,
            Set.of("begin", "compact", "commit", "publish"),
            "dev.nightjar.mvcc.WriteTxn",
            Set.of("put", "delete", "deleteExisting", "end"));

    /** Methods that write metadata rows. Each kind of row belongs to a registry, which the apply path calls. */
    static final Map<String, Set<String>> ROWS = Map.of(STORE, Set.of("putRow", "removeRow"));

    private StoreWrites() {}

    static DescribedPredicate<JavaMethodCall> call(Map<String, Set<String>> methods) {
        return DescribedPredicate.describe(
                "modify the store",
                call -> methods.entrySet().stream()
                        .anyMatch(type -> type.getValue().contains(call.getName())
                                && call.getTargetOwner().isAssignableTo(type.getKey())));
    }

    /** Returns the listed methods that no longer exist. A rename would otherwise disable the rule silently. */
    static List<String> missing(JavaClasses classes) {
        return Stream.concat(KEYS.entrySet().stream(), ROWS.entrySet().stream())
                .flatMap(type -> type.getValue().stream().flatMap(method -> {
                    boolean exists = classes.contain(type.getKey())
                            && classes.get(type.getKey()).getMethods().stream()
                                    .anyMatch(candidate -> candidate.getName().equals(method));
                    return exists ? Stream.empty() : Stream.of(type.getKey() + "." + method);
                }))
                .sorted()
                .toList();
    }
}
