/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.integration.support.check.RegisterCall.Action;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a history of calls on a single register is linearizable, that is, whether each call can be assigned an
 * instant between its invocation and its response such that the resulting sequential history is valid.
 *
 * <p>Implements the Wing and Gong search with Lowe's memoization. Invocations and responses form one linked list,
 * ordered by time. Any call invoked before the first response in the list is a candidate for the next position. If the
 * register's value permits a candidate, its invocation and response are unlinked. If the scan reaches a response
 * instead, no candidate fits and the search backtracks. A state (the set of linearized calls and the register's value)
 * is visited at most once.
 *
 * <pre>
 *   A write x  |-------|             invoke A, invoke B, return B, invoke C, return A, return C
 *   B read -     |--|                linearized as B, A, C (after A, B would have read x)
 *   C read x            |----|
 * </pre>
 *
 * <p>A call without a response can be linearized after all others, which is equivalent to it never taking effect.
 */
public final class Linearizability {
    /** Number of steps after which the search is aborted. Typical test histories need a few thousand. */
    static final int MAX_STEPS = 20_000_000;

    private final Entry head = new Entry(-1, true);
    private final List<RegisterCall> calls;
    private final BitSet linearized;
    private final Set<State> visited = new HashSet<>();
    private final Deque<Choice> choices = new ArrayDeque<>();
    private @Nullable String value;

    /** The invocation or the response of a call; a node of the time-ordered list. */
    private static final class Entry {
        final int call;
        final boolean isInvocation;

        @Nullable
        Entry previous;

        @Nullable
        Entry next;
        /** For an invocation, the matching response, or null if there is none. */
        @Nullable
        Entry response;

        Entry(int call, boolean isInvocation) {
            this.call = call;
            this.isInvocation = isInvocation;
        }

        void unlink() {
            if (previous != null) {
                previous.next = next;
            }
            if (next != null) {
                next.previous = previous;
            }
        }

        void relink() {
            if (previous != null) {
                previous.next = this;
            }
            if (next != null) {
                next.previous = this;
            }
        }
    }

    private record State(BitSet linearized, @Nullable String value) {}

    private record Choice(Entry invocation, @Nullable String valueBefore) {}

    private Linearizability(List<RegisterCall> history) {
        calls = history.stream()
                .sorted(Comparator.comparingLong(RegisterCall::beginNanos))
                .toList();
        linearized = new BitSet(calls.size());
        buildList();
    }

    /** Returns whether the calls, given in any order, are linearizable on an initially empty register. */
    public static boolean isLinearizable(List<RegisterCall> history) {
        return new Linearizability(history).search();
    }

    /** Builds the list. At equal times invocations sort before responses, because the calls may have overlapped. */
    private void buildList() {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < calls.size(); i++) {
            Entry invocation = new Entry(i, true);
            entries.add(invocation);
            if (calls.get(i).hasResponse()) {
                Entry response = new Entry(i, false);
                invocation.response = response;
                entries.add(response);
            }
        }
        entries.sort(Comparator.comparingLong(this::time).thenComparing(entry -> !entry.isInvocation));
        Entry last = head;
        for (Entry entry : entries) {
            last.next = entry;
            entry.previous = last;
            last = entry;
        }
    }

    private long time(Entry entry) {
        RegisterCall call = calls.get(entry.call);
        return entry.isInvocation ? call.beginNanos() : call.endNanos();
    }

    private boolean search() {
        long remaining = calls.stream().filter(RegisterCall::hasResponse).count();
        Entry cursor = head.next;
        for (int steps = 0; remaining > 0; steps++) {
            if (steps > MAX_STEPS) {
                throw new IllegalStateException(
                        "search aborted after " + steps + " steps on " + calls.size() + " calls");
            }
            if (cursor != null && cursor.isInvocation) {
                if (tryLinearize(cursor)) {
                    remaining -= cursor.response == null ? 0 : 1;
                    cursor = head.next;
                } else {
                    cursor = cursor.next;
                }
            } else {
                Choice last = choices.pollLast();
                if (last == null) {
                    return false;
                }
                backtrack(last);
                remaining += last.invocation.response == null ? 0 : 1;
                cursor = last.invocation.next;
            }
        }
        return true;
    }

    private boolean tryLinearize(Entry invocation) {
        RegisterCall call = calls.get(invocation.call);
        if (!allows(call)) {
            return false;
        }
        String newValue = valueAfter(call.action());
        linearized.set(invocation.call);
        if (!visited.add(new State((BitSet) linearized.clone(), newValue))) {
            linearized.clear(invocation.call);
            return false;
        }
        choices.addLast(new Choice(invocation, value));
        value = newValue;
        invocation.unlink();
        if (invocation.response != null) {
            invocation.response.unlink();
        }
        return true;
    }

    private void backtrack(Choice choice) {
        value = choice.valueBefore;
        linearized.clear(choice.invocation.call);
        if (choice.invocation.response != null) {
            choice.invocation.response.relink();
        }
        choice.invocation.relink();
    }

    private boolean allows(RegisterCall call) {
        return !call.hasResponse()
                || switch (call.action()) {
                    case Action.Read(String observed) -> Objects.equals(observed, value);
                    case Action.Write _ -> true;
                    case Action.Swap(String expected, String _) -> Objects.equals(expected, value);
                    case Action.FailedSwap(String expected, String observed) ->
                        Objects.equals(observed, value) && !Objects.equals(expected, value);
                };
    }

    private @Nullable String valueAfter(Action action) {
        return switch (action) {
            case Action.Read _, Action.FailedSwap _ -> value;
            case Action.Write(String written) -> written;
            case Action.Swap(String expected, String swapped) -> Objects.equals(expected, value) ? swapped : value;
        };
    }
}
