/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A pattern for keys, which are bytes and have segments between slashes. Immutable and thread-safe.
 *
 * <p>One asterisk matches any bytes within a segment. Two asterisks are a whole segment, and match any number of segments;
 * at the end of a pattern they match all remaining bytes. A backslash precedes a literal asterisk or backslash, and
 * {@code \xHH} is any byte.
 *
 * <p>A pattern is held as literals, which may be empty, with one {@link Wildcard} between each two.
 */
public final class KeyPattern implements Comparable<KeyPattern> {
    /** The limit for the literal bytes of a pattern, including its prefix. */
    public static final int MAX_BYTES = 1024;

    /** The limit for the wildcards of a pattern. */
    public static final int MAX_WILDCARDS = 16;

    private static final byte[] SMALLEST = {0};
    private static final byte[] AFTER_SLASH = {'/' + 1};

    /** What can stand between two literals. */
    public enum Wildcard {
        /** Any bytes except a slash. */
        NAME,
        /** Nothing, or any bytes that end with a slash. */
        FOLDERS;

        /** Given an offset in a key at which this wildcard can end, returns the next one, or -1. */
        public int nextEnd(byte[] key, int end) {
            if (this == NAME) {
                return end < key.length && key[end] != '/' ? end + 1 : -1;
            }
            for (int i = end; i < key.length; i++) {
                if (key[i] == '/') {
                    return i + 1;
                }
            }
            return -1;
        }
    }

    private final byte[][] literals;
    private final Wildcard[] wildcards;

    private KeyPattern(byte[][] literals, Wildcard[] wildcards) {
        this.literals = literals;
        this.wildcards = wildcards;
    }

    /**
     * Parses a pattern for the part of a key that follows a literal prefix.
     *
     * @throws IllegalArgumentException if the pattern is malformed or exceeds a limit; the message does not quote it
     */
    public static KeyPattern parse(byte[] prefix, byte[] text) {
        if (text.length == 0) {
            throw new IllegalArgumentException("must not be empty; ** matches all keys");
        }
        List<byte[]> literals = new ArrayList<>();
        List<Wildcard> wildcards = new ArrayList<>();
        ByteArrayOutputStream literal = new ByteArrayOutputStream();
        literal.writeBytes(prefix);
        int bytes = prefix.length;
        int count = 0;
        boolean atSegmentStart = true;
        for (int i = 0; i < text.length; ) {
            if (text[i] != '*') {
                int value = text[i] == '\\' ? unescape(text, i) : text[i];
                i += text[i] != '\\' ? 1 : text[i + 1] == 'x' ? 4 : 2;
                literal.write(value);
                atSegmentStart = value == '/';
                if (++bytes > MAX_BYTES) {
                    break;
                }
                continue;
            }
            if (++count > MAX_WILDCARDS) {
                throw new IllegalArgumentException("must not have more than " + MAX_WILDCARDS + " wildcards");
            }
            literals.add(literal.toByteArray());
            literal.reset();
            if (i + 1 == text.length || text[i + 1] != '*') {
                wildcards.add(Wildcard.NAME);
                atSegmentStart = false;
                i++;
            } else if (atSegmentStart && (i + 2 == text.length || text[i + 2] == '/')) {
                wildcards.add(Wildcard.FOLDERS);
                if (i + 2 == text.length) {
                    literals.add(new byte[0]);
                    wildcards.add(Wildcard.NAME);
                }
                i += 3;
            } else {
                throw new IllegalArgumentException(
                        "** must be a whole segment, as in a/**/*.json; write a literal asterisk as \\*");
            }
        }
        if (bytes > MAX_BYTES) {
            throw new IllegalArgumentException("must not have more than " + MAX_BYTES + " bytes besides its wildcards");
        }
        literals.add(literal.toByteArray());
        return new KeyPattern(literals.toArray(byte[][]::new), wildcards.toArray(Wildcard[]::new));
    }

    private static int unescape(byte[] text, int backslash) {
        int next = backslash + 1 < text.length ? text[backslash + 1] : 0;
        if (next == '*' || next == '\\') {
            return next;
        }
        if (next == 'x'
                && backslash + 3 < text.length
                && HexFormat.isHexDigit(text[backslash + 2])
                && HexFormat.isHexDigit(text[backslash + 3])) {
            return HexFormat.fromHexDigit(text[backslash + 2]) << 4 | HexFormat.fromHexDigit(text[backslash + 3]);
        }
        throw new IllegalArgumentException(
                "a backslash must be followed by *, by another backslash, or by x and two hexadecimal digits");
    }

    public int wildcardCount() {
        return wildcards.length;
    }

    /** Returns the wildcard that follows the literal with this index. */
    public Wildcard wildcard(int index) {
        return wildcards[index];
    }

    /** Returns a literal, which must not be modified. Every matching key starts with the one at index 0. */
    public byte[] literal(int index) {
        return literals[index];
    }

    /** Returns the total length of the literals. */
    public int literalBytes() {
        return Arrays.stream(literals).mapToInt(literal -> literal.length).sum();
    }

    /** Tries each wildcard at most once for each offset of the key. */
    public boolean matches(byte[] key) {
        return new Attempt(key).matchLiteral(0, 0);
    }

    /**
     * Returns where a scan in key order must continue when it has reached a key.
     *
     * @return the same array if the key matches; otherwise a greater key, such that no key between the two matches; null
     *     if no greater key matches
     */
    public byte @Nullable [] seek(byte[] key) {
        Attempt attempt = new Attempt(key);
        return attempt.matchLiteral(0, 0) ? key : attempt.nextCandidate();
    }

    /**
     * Like {@link #seek(byte[])}, for the union of some patterns and other keys.
     *
     * @param other the result for the other keys
     */
    @SuppressWarnings("ReferenceEquality") // the same array means a match
    public static byte @Nullable [] seek(List<KeyPattern> patterns, byte[] key, byte @Nullable [] other) {
        byte[] next = other;
        for (int i = 0; i < patterns.size() && next != key; i++) {
            byte[] candidate = patterns.get(i).seek(key);
            if (candidate != null && (next == null || Arrays.compareUnsigned(candidate, next) < 0)) {
                next = candidate;
            }
        }
        return next;
    }

    /** Returns the smallest key above all keys with a prefix of this length, or null if there is none. */
    private static byte @Nullable [] prefixEnd(byte[] key, int length) {
        for (int last = length - 1; last >= 0; last--) {
            if (key[last] != (byte) 0xff) {
                byte[] end = Arrays.copyOf(key, last + 1);
                end[last]++;
                return end;
            }
        }
        return null;
    }

    /** Returns the pattern as text. Patterns are equal exactly if their texts are. */
    public byte[] toText() {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        for (int i = 0; i < literals.length; i++) {
            for (byte value : literals[i]) {
                if (value == '*' || value == '\\') {
                    text.write('\\');
                }
                text.write(value);
            }
            if (i < wildcards.length) {
                text.write('*');
                if (wildcards[i] == Wildcard.FOLDERS) {
                    text.write('*');
                    if (isRest(i)) {
                        break;
                    }
                    text.write('/');
                }
            }
        }
        return text.toByteArray();
    }

    /** Returns whether only a name follows the wildcard. */
    private boolean isRest(int index) {
        return index == wildcards.length - 2
                && wildcards[index + 1] == Wildcard.NAME
                && literals[index + 1].length + literals[index + 2].length == 0;
    }

    @Override
    public int compareTo(KeyPattern other) {
        int order = Arrays.compare(literals, other.literals, Arrays::compareUnsigned);
        return order != 0 ? order : Arrays.compare(wildcards, other.wildcards);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof KeyPattern pattern && compareTo(pattern) == 0;
    }

    @Override
    public int hashCode() {
        return Arrays.deepHashCode(literals);
    }

    /**
     * A depth-first match of one key. It reaches each wildcard at ascending offsets, so one number per wildcard tells
     * which of them have been tried.
     *
     * <p>Each dead end says how a greater key with the same first bytes would have to continue. The dead end that got
     * furthest into the key gives the smallest such key.
     */
    private final class Attempt {
        private final byte[] key;

        /** For each wildcard, the first offset that has not been tried. */
        private final int[] untried = new int[wildcards.length];

        private int reached;

        /** From {@link #expectedOffset} on, the bytes that could follow {@link #reached}; null if no greater byte can. */
        private byte @Nullable [] expected;

        private int expectedOffset;

        Attempt(byte[] key) {
            this.key = key;
        }

        boolean matchLiteral(int index, int start) {
            byte[] literal = literals[index];
            int end = Math.min(key.length, start + literal.length);
            int mismatch = Arrays.mismatch(key, start, end, literal, 0, literal.length);
            if (mismatch >= 0) {
                int at = start + mismatch;
                boolean below = at == key.length || Byte.compareUnsigned(key[at], literal[mismatch]) < 0;
                return below ? deadEnd(at, literal, mismatch) : deadEnd(start, null, 0);
            }
            if (index < wildcards.length) {
                return matchWildcard(index, end);
            }
            return end == key.length || deadEnd(end, null, 0);
        }

        private boolean matchWildcard(int index, int start) {
            if (start < untried[index]) {
                return false;
            }
            for (int end = start; end >= 0; end = wildcards[index].nextEnd(key, end)) {
                untried[index] = end + 1;
                if (matchLiteral(index + 1, end)) {
                    return true;
                }
            }
            int stop = wildcards[index] == Wildcard.FOLDERS ? key.length : untried[index] - 1;
            return deadEnd(stop, stop == key.length ? SMALLEST : AFTER_SLASH, 0);
        }

        private boolean deadEnd(int at, byte @Nullable [] bytes, int offset) {
            if (at > reached || (at == reached && bytes != null && isBelowExpected(bytes, offset))) {
                reached = at;
                expected = bytes;
                expectedOffset = offset;
            }
            return false;
        }

        private boolean isBelowExpected(byte[] bytes, int offset) {
            return expected == null
                    || Arrays.compareUnsigned(bytes, offset, bytes.length, expected, expectedOffset, expected.length)
                            < 0;
        }

        byte @Nullable [] nextCandidate() {
            if (expected == null) {
                return prefixEnd(key, reached);
            }
            byte[] next = Arrays.copyOf(key, reached + expected.length - expectedOffset);
            System.arraycopy(expected, expectedOffset, next, reached, expected.length - expectedOffset);
            return next;
        }
    }
}
