/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Reads the WAL of etcd 3.4 to 3.7, to find out whose it is, who its members are and where it ends. Nothing is
 * replayed. Not thread-safe.
 *
 * <p>A file is a sequence of frames, followed by zeros. A frame is a little-endian 64-bit length, a protobuf record
 * (type, checksum, data) and padding. The checksum is the CRC-32C of all data so far, and continues across files.
 */
public final class EtcdWal {
    private static final int METADATA = 1;
    private static final int ENTRY = 2;
    private static final int HARD_STATE = 3;
    private static final int CHECKSUM = 4;
    private static final int SNAPSHOT = 5;

    private static final int NORMAL_ENTRY = 0;
    private static final int REMOVE_NODE = 1;

    private static final long LENGTH_MASK = (1L << 56) - 1;
    private static final int CRC32C_POLYNOMIAL = 0x82f63b78;

    private record ConfChange(boolean removal, long memberId, String memberJson) {}

    private final CRC32C checksum = new CRC32C();
    private final NavigableMap<Long, ConfChange> confChanges = new TreeMap<>();
    private final Set<Long> snapshotMembers = new HashSet<>();
    private long memberId;
    private long clusterId;
    private long term;
    private long snapshotIndex = -1;
    private long lastIndex;
    private long lastCommandIndex;
    private boolean hasV2Writes;

    /**
     * Reads the next file.
     *
     * @throws IOException if it is damaged, ends in a torn write, or does not follow the previous file
     */
    public void read(ByteBuffer file) throws IOException {
        file.order(ByteOrder.LITTLE_ENDIAN);
        while (file.remaining() >= Long.BYTES && file.getLong(file.position()) != 0) {
            long header = file.getLong();
            long length = header & LENGTH_MASK;
            long padding = header < 0 ? (header >> 56) & 7 : 0;
            if (length + padding > file.remaining()) {
                throw new IOException("the record at offset " + file.position() + " is truncated");
            }
            readRecord(Fields.parse(ByteString.copyFrom(file, (int) length)));
            file.position(file.position() + (int) padding);
        }
        while (file.hasRemaining()) {
            if ((file.remaining() >= Long.BYTES ? file.getLong() : file.get()) != 0) {
                throw new IOException("there is data after the last record, near offset " + file.position());
            }
        }
    }

    private void readRecord(Fields record) throws IOException {
        int type = (int) record.number(1);
        if (type == CHECKSUM && memberId == 0) {
            seedChecksum((int) record.number(2)); // etcd may have purged earlier files
        }
        checksum.update(record.bytes(3).toByteArray());
        if (checksum.getValue() != record.number(2)) {
            throw new IOException("a record after entry " + lastIndex + " does not match its checksum");
        }
        Fields data = Fields.parse(record.bytes(3));
        switch (type) {
            case METADATA -> {
                memberId = data.number(1);
                clusterId = data.number(2);
            }
            case ENTRY -> readEntry(data.number(1), data.number(3), data.bytes(4));
            case HARD_STATE -> term = data.number(1);
            case SNAPSHOT -> readSnapshot(data.number(1), Fields.parse(data.bytes(3)));
            case CHECKSUM -> {}
            default -> throw new IOException("a record has the unknown type " + type);
        }
    }

    /** {@link CRC32C} takes no initial value, so this runs the CRC backwards to find four bytes that produce it. */
    private void seedChecksum(int value) {
        int state = ~value;
        for (int bit = 0; bit < Integer.SIZE; bit++) {
            state = state < 0 ? ((state ^ CRC32C_POLYNOMIAL) << 1) | 1 : state << 1;
        }
        checksum.update(ByteBuffer.allocate(Integer.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(0, ~state));
    }

    /** An entry replaces any that were written earlier with the same or a higher index. */
    private void readEntry(long type, long index, ByteString data) throws IOException {
        confChanges.tailMap(index).clear();
        lastIndex = index;
        lastCommandIndex = data.isEmpty() ? Math.min(lastCommandIndex, index - 1) : index;
        Fields command = Fields.parse(data);
        if (type != NORMAL_ENTRY) {
            confChanges.put(
                    index, new ConfChange(command.number(2) == REMOVE_NODE, command.number(3), command.text(4)));
        } else if (command.text(2).equals("PUT") || command.text(2).equals("POST")) {
            hasV2Writes |= command.text(3).startsWith("/1/"); // a v2 request; other paths hold etcd's own state
        }
    }

    private void readSnapshot(long index, Fields confState) {
        if (index >= snapshotIndex) {
            snapshotIndex = index;
            snapshotMembers.clear();
            snapshotMembers.addAll(confState.numbers(1)); // voters
            snapshotMembers.addAll(confState.numbers(2)); // learners
        }
    }

    public long memberId() {
        return memberId;
    }

    public long clusterId() {
        return clusterId;
    }

    /** Returns the member's current term, which no entry exceeds. */
    public long term() {
        return term;
    }

    public long lastIndex() {
        return Math.max(lastIndex, snapshotIndex);
    }

    /** Returns the last index that may change state, which excludes the empty entry of a new leader. */
    public long lastCommandIndex() {
        return Math.max(lastCommandIndex, snapshotIndex);
    }

    /** Returns whether an entry writes a key through the v2 API. Such keys are not in the database. */
    public boolean hasV2Writes() {
        return hasV2Writes;
    }

    /**
     * Returns whether the log proves that there is no other member. That of etcd 3.4 may not, because it lacks the members of snapshots.
     *
     * @param registered the member IDs in a database that has applied the whole log, which also has rejected changes
     */
    public boolean isSingleMember(List<Long> registered) {
        Set<Long> members = new HashSet<>(snapshotMembers);
        for (ConfChange change : confChanges.tailMap(snapshotIndex, false).values()) {
            if (change.removal) {
                members.remove(change.memberId);
            } else if (registered.contains(change.memberId)) {
                members.add(change.memberId);
            }
        }
        return (snapshotIndex == 0 || !snapshotMembers.isEmpty()) && members.equals(Set.of(memberId));
    }

    /**
     * Returns the members as JSON if the log is as a restore leaves it: one entry that adds each member, a snapshot
     * after them, and no election. Otherwise returns an empty list.
     */
    public List<String> restoredMembers() {
        boolean restored = term == 1 && snapshotIndex == lastIndex && confChanges.size() == lastIndex;
        return restored
                ? confChanges.values().stream().map(ConfChange::memberJson).toList()
                : List.of();
    }

    /** A protobuf message, accessed by field number. */
    private record Fields(Map<Integer, List<Long>> varints, Map<Integer, ByteString> strings) {
        static Fields parse(ByteString bytes) throws IOException {
            Fields fields = new Fields(new HashMap<>(), new HashMap<>());
            CodedInputStream in = bytes.newCodedInput();
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                int field = WireFormat.getTagFieldNumber(tag);
                switch (WireFormat.getTagWireType(tag)) {
                    case WireFormat.WIRETYPE_VARINT ->
                        fields.varints
                                .computeIfAbsent(field, _ -> new ArrayList<>())
                                .add(in.readUInt64());
                    case WireFormat.WIRETYPE_LENGTH_DELIMITED -> fields.strings.put(field, in.readBytes());
                    default -> throw new IOException("a record has the unexpected protobuf tag " + tag);
                }
            }
            return fields;
        }

        List<Long> numbers(int field) {
            return varints.getOrDefault(field, List.of());
        }

        long number(int field) {
            return numbers(field).isEmpty() ? 0 : numbers(field).getLast();
        }

        ByteString bytes(int field) {
            return strings.getOrDefault(field, ByteString.EMPTY);
        }

        String text(int field) {
            return bytes(field).toStringUtf8();
        }
    }
}
