/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Checks header revisions against real-time order. A call that starts after a response with revision N was received
 * must read at N or later, or write a revision above N.
 */
public final class RevisionOrder {
    /** A call that received a response. {@code writes} is true if the call created {@code revision}. */
    public record CompletedCall(long beginNanos, long endNanos, boolean writes, long revision) {}

    private RevisionOrder() {}

    /** Describes each call that violates the order. */
    public static List<String> violations(List<CompletedCall> calls) {
        List<CompletedCall> byBegin = calls.stream()
                .sorted(Comparator.comparingLong(CompletedCall::beginNanos))
                .toList();
        List<CompletedCall> byEnd = calls.stream()
                .sorted(Comparator.comparingLong(CompletedCall::endNanos))
                .toList();
        List<String> violations = new ArrayList<>();
        long maxRevision = 0;
        int completed = 0;
        for (CompletedCall call : byBegin) {
            while (completed < byEnd.size() && byEnd.get(completed).endNanos() < call.beginNanos()) {
                maxRevision = Math.max(maxRevision, byEnd.get(completed).revision());
                completed++;
            }
            if (call.revision() < maxRevision || (call.writes() && call.revision() == maxRevision)) {
                violations.add("%s started after a response with revision %d".formatted(call, maxRevision));
            }
        }
        return violations;
    }
}
