/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.base.KeyPattern;
import dev.nightjar.base.KeyPattern.Wildcard;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the watched patterns that match a key. Patterns share their nodes as far as they begin alike, and the literals
 * that can follow a wildcard are in a {@link PrefixTree}. A key therefore costs only the nodes that it reaches, however
 * many patterns there are:
 *
 * <pre>
 *   "nodes/" ── name ──┬── "/pods/a"
 *                      ├── "/pods/b"
 *                      └── "/disks/" ── name ── ""
 * </pre>
 *
 * <p>As in {@link KeyPattern#matches}, the search reaches each wildcard at ascending offsets of the key, and tries each
 * offset once. The time is linear in the key, and a pattern is visited at most once.
 */
final class PatternTree<M extends WatchedRange.Member<M>> {
    /** A literal, and the ways in which patterns go on after it. */
    private static final class Literal<M extends WatchedRange.Member<M>> implements PrefixTree.Entry {
        final byte[] bytes;

        /** The pattern that ends here. */
        @Nullable
        WatchedPattern<M> pattern;

        @Nullable
        Branch<M> name;

        @Nullable
        Branch<M> folders;

        Literal(byte[] bytes) {
            this.bytes = bytes;
        }

        @Override
        public byte[] key() {
            return bytes;
        }

        Branch<M> branch(Wildcard wildcard) {
            if (wildcard == Wildcard.NAME) {
                name = name == null ? new Branch<>() : name;
                return name;
            }
            folders = folders == null ? new Branch<>() : folders;
            return folders;
        }

        /** Drops empty branches, and returns whether no pattern uses this literal any longer. */
        boolean prune() {
            name = name == null || name.literals.isEmpty() ? null : name;
            folders = folders == null || folders.literals.isEmpty() ? null : folders;
            return pattern == null && name == null && folders == null;
        }
    }

    /** A wildcard, and the literals that follow it. */
    private static final class Branch<M extends WatchedRange.Member<M>> {
        final PrefixTree<Literal<M>> literals = new PrefixTree<>();

        /** The first position that has not been tried; see {@link #keyPosition}. */
        long untried;
    }

    private final Branch<M> root = new Branch<>();

    /** The position of the current key, as if all keys so far were in one array. Branches thus need no reset. */
    private long keyPosition;

    private long steps;

    /** Adds a pattern unless an equal one exists, and returns the one that is in the tree. */
    WatchedPattern<M> insert(WatchedPattern<M> watched) {
        Literal<M> last = pathOf(watched.pattern).getLast();
        if (last.pattern == null) {
            last.pattern = watched;
        }
        return last.pattern;
    }

    void remove(WatchedPattern<M> watched) {
        List<Literal<M>> path = pathOf(watched.pattern);
        path.getLast().pattern = null;
        for (int i = path.size() - 1; i >= 0 && path.get(i).prune(); i--) {
            Branch<M> parent = i == 0 ? root : path.get(i - 1).branch(watched.pattern.wildcard(i - 1));
            parent.literals.remove(path.get(i));
        }
    }

    /** Returns the nodes for the literals of a pattern, and creates those that are missing. */
    private List<Literal<M>> pathOf(KeyPattern pattern) {
        List<Literal<M>> path = new ArrayList<>();
        for (int i = 0; i <= pattern.wildcardCount(); i++) {
            Branch<M> parent = i == 0 ? root : path.getLast().branch(pattern.wildcard(i - 1));
            path.add(parent.literals.insert(new Literal<>(pattern.literal(i))));
        }
        return path;
    }

    boolean isEmpty() {
        return root.literals.isEmpty();
    }

    /** Visits the patterns that match the key, and returns the number of offsets that were tried. */
    long match(byte[] key, Consumer<WatchedRange<M>> visitor) {
        if (isEmpty()) {
            return 0;
        }
        steps = 0;
        matchLiterals(root, key, 0, visitor);
        keyPosition += key.length + 1;
        return steps;
    }

    private void matchLiterals(Branch<M> branch, byte[] key, int start, Consumer<WatchedRange<M>> visitor) {
        branch.literals.match(key, start, literal -> {
            int end = start + literal.bytes.length;
            if (end == key.length && literal.pattern != null) {
                visitor.accept(literal.pattern);
            }
            matchWildcard(Wildcard.NAME, literal.name, key, end, visitor);
            matchWildcard(Wildcard.FOLDERS, literal.folders, key, end, visitor);
        });
    }

    private void matchWildcard(
            Wildcard wildcard, @Nullable Branch<M> branch, byte[] key, int start, Consumer<WatchedRange<M>> visitor) {
        if (branch != null && keyPosition + start >= branch.untried) {
            for (int end = start; end >= 0; end = wildcard.nextEnd(key, end)) {
                branch.untried = keyPosition + end + 1;
                steps++;
                matchLiterals(branch, key, end, visitor);
            }
        }
    }
}
