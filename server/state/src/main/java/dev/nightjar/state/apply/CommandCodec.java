/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.CommandCodec.Command;
import dev.nightjar.state.auth.Caller;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes log entries, each of which is a batch of commands.
 *
 * <pre>
 *   entry   = format (1 byte, 4) | member (8) | number (8) | count (4) | time (8) | command × count
 *   command = type (1) | caller | author | length (4) | body
 *   caller  = auth revision (8) | length (4) | user name; absent unless bit 7 of the type is set
 *   author  = length (1) | {@link Author}; absent unless bit 6 of the type is set
 * </pre>
 *
 * <p>Numbers are big-endian. Member and number are the {@link EntryOrigin}. {@link CommandType} describes the bodies.
 *
 * <p>The leader sets the time, in milliseconds since the Unix epoch. The entry of {@code --force-new-cluster} has
 * time 0. Formats 2 and 3 are only read from existing logs. Format 2 has neither time nor authors.
 * Format 3 differs from 4 only in that it does not start the history digest: all members must start the
 * digest at the same entry, regardless of how much of the log they had applied before their upgrade.
 */
public final class CommandCodec {
    private static final byte FORMAT_WITHOUT_TIME = 2;
    private static final byte FORMAT_WITHOUT_DIGEST = 3;
    private static final byte FORMAT = 4;
    private static final int TIME_OFFSET = 21;

    /** The maximum size of the fields before the commands. */
    public static final int ENTRY_HEADER_BYTES = TIME_OFFSET + Long.BYTES;

    /** Set in the type byte if a caller follows. */
    private static final int HAS_CALLER = 0x80;

    /** Set in the type byte if an author follows. */
    private static final int HAS_AUTHOR = 0x40;

    /** Size of a command without caller and body. */
    public static final int COMMAND_HEADER_BYTES = 5;

    private CommandCodec() {}

    /** Writes the header of an entry, whose time is 0 until {@link #withTime}. */
    public static void writeEntryHeader(ByteBuffer out, EntryOrigin origin, int commandCount) {
        out.put(FORMAT)
                .putLong(origin.member())
                .putLong(origin.number())
                .putInt(commandCount)
                .putLong(0);
    }

    static boolean startsDigest(ByteBuffer entry) {
        return entry.get(entry.position()) == FORMAT;
    }

    /** Returns the time of an entry, or 0 if it has none. */
    static long timeOf(ByteBuffer entry) {
        return entry.get(entry.position()) < FORMAT_WITHOUT_DIGEST ? 0 : entry.getLong(entry.position() + TIME_OFFSET);
    }

    /** Sets the time of an entry of the current format, and returns the entry. */
    public static ByteBuffer withTime(ByteBuffer entry, long millis) {
        return entry.putLong(entry.position() + TIME_OFFSET, Math.clamp(millis, 1, Stamp.MAX_MILLIS));
    }

    /** Returns the origin of an entry without changing its position. */
    public static EntryOrigin originOf(ByteBuffer entry) {
        ByteBuffer in = entry.duplicate();
        checkFormat(in.get());
        return new EntryOrigin(in.getLong(), in.getLong());
    }

    /** Returns the encoded size of a command. */
    public static int encodedSize(Caller caller, byte[] body) {
        int callerBytes = isAnonymous(caller) ? 0 : Long.BYTES + Integer.BYTES + name(caller).length;
        int authorBytes =
                caller.origin().isKnown() ? 1 + caller.origin().encoded().size() : 0;
        return COMMAND_HEADER_BYTES + callerBytes + authorBytes + body.length;
    }

    public static void writeCommand(ByteBuffer out, CommandType type, Caller caller, byte[] body) {
        Author author = caller.origin();
        out.put((byte) (type.number() | (isAnonymous(caller) ? 0 : HAS_CALLER) | (author.isKnown() ? HAS_AUTHOR : 0)));
        if (!isAnonymous(caller)) {
            byte[] name = name(caller);
            out.putLong(caller.authRevision()).putInt(name.length).put(name);
        }
        if (author.isKnown()) {
            author.encoded().copyTo(out.put((byte) author.encoded().size()));
        }
        out.putInt(body.length).put(body);
    }

    private static boolean isAnonymous(Caller caller) {
        return caller.authRevision() == 0;
    }

    private static byte[] name(Caller caller) {
        return caller.user().getBytes(StandardCharsets.UTF_8);
    }

    /** Reads the header of an entry and returns the number of commands. */
    static int readEntryHeader(ByteBuffer in) {
        byte format = in.get();
        checkFormat(format);
        in.position(in.position() + 2 * Long.BYTES);
        int count = in.getInt();
        if (format != FORMAT_WITHOUT_TIME) {
            var _ = in.getLong();
        }
        return count;
    }

    private static void checkFormat(byte format) {
        if (format < FORMAT_WITHOUT_TIME || format > FORMAT) {
            throw new IllegalStateException(
                    "the log holds an entry of format " + format + ", which this version does not know");
        }
    }

    /**
     * A command of an entry.
     *
     * @param bodyView shares the entry's memory, and must not be modified or kept after the entry has been applied
     */
    public record Command(CommandType type, Caller caller, ByteBuffer bodyView) {
        /** Returns a copy of the body. */
        public byte[] body() {
            return readBytes(bodyView.duplicate(), bodyView.remaining());
        }

        /** See {@link CommandType#label(byte[])}. */
        public String label() {
            return type == CommandType.AUTH ? type.label(body()) : type.label();
        }
    }

    static Command readCommand(ByteBuffer in) {
        int first = in.get() & 0xff;
        CommandType type = CommandType.of(first & ~(HAS_CALLER | HAS_AUTHOR));
        Caller caller = Caller.ANONYMOUS;
        if ((first & HAS_CALLER) != 0) {
            long authRevision = in.getLong();
            caller = new Caller(new String(readBytes(in), StandardCharsets.UTF_8), authRevision);
        }
        if ((first & HAS_AUTHOR) != 0) {
            caller = caller.withOrigin(new Author(ByteString.copyFrom(readBytes(in, in.get() & 0xff))));
        }
        int length = readLength(in);
        ByteBuffer body = in.slice(in.position(), length);
        in.position(in.position() + length);
        return new Command(type, caller, body);
    }

    /** Skips the next command without copying it, and reports its type and the position of its body. */
    static void skipCommand(ByteBuffer in, ObjIntConsumer<CommandType> body) {
        int first = in.get() & 0xff;
        if ((first & HAS_CALLER) != 0) {
            in.position(in.position() + Long.BYTES);
            int nameLength = readLength(in);
            in.position(in.position() + nameLength);
        }
        if ((first & HAS_AUTHOR) != 0) {
            int authorLength = in.get() & 0xff;
            in.position(in.position() + authorLength);
        }
        int length = readLength(in);
        body.accept(CommandType.of(first & ~(HAS_CALLER | HAS_AUTHOR)), in.position());
        in.position(in.position() + length);
    }

    private static byte[] readBytes(ByteBuffer in) {
        return readBytes(in, readLength(in));
    }

    private static byte[] readBytes(ByteBuffer in, int length) {
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }

    private static int readLength(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new IllegalStateException("invalid command length " + length);
        }
        return length;
    }

    /**
     * Validates an entry forwarded by another member, without changing its position. An entry that cannot be applied
     * would stop every member permanently once it is in the log. Configurable limits are not checked, because the
     * member that admitted the entry may have different ones.
     *
     * @throws IllegalStateException if a command cannot be decoded or fails {@link RequestChecks}
     */
    public static void check(ByteBuffer entry) {
        ByteBuffer in = entry.duplicate();
        try {
            int count = readEntryHeader(in);
            if (entry.get(entry.position()) != FORMAT) {
                throw new IllegalStateException("an entry of an earlier format cannot be proposed");
            }
            for (int i = 0; i < count; i++) {
                Command command = readCommand(in);
                try {
                    var _ = decode(command);
                } catch (IOException | RuntimeException e) {
                    throw new IllegalStateException("invalid " + command.type + " command: " + e.getMessage(), e);
                }
            }
            if (count < 1 || in.hasRemaining()) {
                throw new IllegalStateException("entry length does not match its " + count + " commands");
            }
        } catch (BufferUnderflowException e) {
            throw new IllegalStateException("truncated entry", e);
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException("malformed entry: " + e.getMessage(), e);
        }
    }

    private static Object decode(Command command) throws IOException {
        ByteBuffer body = command.bodyView;
        return switch (command.type) {
            case PUT -> {
                PutRequest put = ProtoParser.parseAliased(PutRequest.parser(), body);
                yield requireValid(put, RequestChecks.check(put));
            }
            case DELETE_RANGE -> {
                DeleteRangeRequest delete = ProtoParser.parse(DeleteRangeRequest.parser(), body);
                yield requireValid(delete, RequestChecks.check(delete));
            }
            case TXN -> {
                TxnRequest txn = ProtoParser.parse(TxnRequest.parser(), body);
                yield requireValid(txn, RequestChecks.check(txn, Integer.MAX_VALUE));
            }
            case COMPACTION -> ProtoParser.parse(CompactionRequest.parser(), body);
            case MEMBER_SET -> ProtoParser.parse(Member.parser(), body);
            case MEMBER_CHANGE -> MemberChange.decode(command.body());
            case ALARM -> ProtoParser.parse(AlarmRequest.parser(), body);
            case LEASE_GRANT -> LeaseCommand.decode(command.body());
            case LEASE_REVOKE -> ProtoParser.parse(LeaseRevokeRequest.parser(), body);
            case AUTH -> {
                byte[] bytes = command.body();
                AuthChange change = AuthChange.of(bytes);
                yield change == AuthChange.LOGIN ? AuthChange.Login.decode(bytes) : change.parse(bytes);
            }
            case DOWNGRADE -> ProtoParser.parse(DowngradeRequest.parser(), body);
            case STANDBY -> {
                StandbyCommand standby = ProtoParser.parse(StandbyCommand.parser(), body);
                yield requireValid(standby, standby.hasBegin() ? null : ApiError.NOT_LEADER);
            }
            case REVISION_BUMP -> {
                long revision = body.getLong(0);
                yield requireValid(revision, revision > MvccStore.MAX_REVISION ? ApiError.FUTURE_REVISION : null);
            }
            case CLUSTER_VERSION, LEASE_EXPIRE, LEASE_RENEW, LEASE_CLOCK ->
                throw new IllegalArgumentException("only the leader proposes it");
            case FORCE_NEW_CLUSTER -> throw new IllegalArgumentException("only a stopped member appends it");
        };
    }

    private static Object requireValid(Object request, @Nullable ApiError error) {
        if (error != null) {
            throw new IllegalArgumentException(error.toString());
        }
        return request;
    }

    /**
     * Identifies a log entry, so that a member recognizes its own proposals at apply time, whichever member leads.
     *
     * @param number counts up from a random start in each run of that member, so it also serves as a nonce
     */
    public record EntryOrigin(long member, long number) {
        /** The origin of entries whose results no member waits for. */
        public static final EntryOrigin NONE = new EntryOrigin(0, 0);
    }
}
