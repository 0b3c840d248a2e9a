/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.DowngradeRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.CommandCodec.Command;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.core.auth.Caller;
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
 *   entry   = format (1 byte, 2) | member (8) | number (8) | count (4) | command × count
 *   command = type (1) | caller | length (4) | body
 *   caller  = auth revision (8) | length (4) | user name; absent unless the highest bit of the type is set
 * </pre>
 *
 * <p>Numbers are big-endian. Member and number are the {@link EntryOrigin}. {@link CommandType} describes the bodies.
 */
public final class CommandCodec {
    private static final byte FORMAT = 2;

    public static final int ENTRY_HEADER_BYTES = 21;

    /** Set in the type byte if a caller follows. */
    private static final int HAS_CALLER = 0x80;

    /** Size of a command without caller and body. */
    public static final int COMMAND_HEADER_BYTES = 5;

    private CommandCodec() {}

    public static void writeEntryHeader(ByteBuffer out, EntryOrigin origin, int commandCount) {
        out.put(FORMAT).putLong(origin.member()).putLong(origin.number()).putInt(commandCount);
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
        return COMMAND_HEADER_BYTES + callerBytes + body.length;
    }

    public static void writeCommand(ByteBuffer out, CommandType type, Caller caller, byte[] body) {
        if (isAnonymous(caller)) {
            out.put((byte) type.number());
        } else {
            byte[] name = name(caller);
            out.put((byte) (type.number() | HAS_CALLER));
            out.putLong(caller.authRevision()).putInt(name.length).put(name);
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
        checkFormat(in.get());
        in.position(in.position() + 2 * Long.BYTES);
        return in.getInt();
    }

    private static void checkFormat(byte format) {
        if (format != FORMAT) {
            throw new IllegalStateException(
                    "the log holds an entry of format " + format + ", which this version does not know");
        }
    }

    record Command(CommandType type, Caller caller, byte[] body) {}

    static Command readCommand(ByteBuffer in) {
        int first = in.get() & 0xff;
        CommandType type = CommandType.of(first & ~HAS_CALLER);
        Caller caller = Caller.ANONYMOUS;
        if ((first & HAS_CALLER) != 0) {
            long authRevision = in.getLong();
            caller = new Caller(new String(readBytes(in), StandardCharsets.UTF_8), authRevision);
        }
        return new Command(type, caller, readBytes(in));
    }

    /** Skips the next command without copying it, and reports its type and the position of its body. */
    static void skipCommand(ByteBuffer in, ObjIntConsumer<CommandType> body) {
        int first = in.get() & 0xff;
        if ((first & HAS_CALLER) != 0) {
            in.position(in.position() + Long.BYTES);
            int nameLength = readLength(in);
            in.position(in.position() + nameLength);
        }
        int length = readLength(in);
        body.accept(CommandType.of(first & ~HAS_CALLER), in.position());
        in.position(in.position() + length);
    }

    private static byte[] readBytes(ByteBuffer in) {
        byte[] bytes = new byte[readLength(in)];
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
            for (int i = 0; i < count; i++) {
                Command command = readCommand(in);
                try {
                    var _ = decode(command.type, command.body);
                } catch (IOException | RuntimeException e) {
                    throw new IllegalStateException("invalid " + command.type + " command: " + e.getMessage(), e);
                }
            }
            if (count < 1 || in.hasRemaining()) {
                throw new IllegalStateException("entry length does not match its " + count + " commands");
            }
        } catch (BufferUnderflowException e) {
            throw new IllegalStateException("truncated entry", e);
        }
    }

    private static Object decode(CommandType type, byte[] body) throws IOException {
        return switch (type) {
            case PUT -> {
                PutCommand put = PutCommand.parse(body);
                yield requireValid(put, put.check());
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
            case MEMBER_CHANGE -> MemberChange.decode(body);
            case ALARM -> ProtoParser.parse(AlarmRequest.parser(), body);
            case LEASE_GRANT, LEASE_CLOCK -> LeaseCommand.decode(body);
            case LEASE_REVOKE -> ProtoParser.parse(LeaseRevokeRequest.parser(), body);
            case LEASE_RENEW -> LeaseRenewals.decode(body);
            case AUTH -> {
                AuthChange change = AuthChange.of(body);
                yield change == AuthChange.LOGIN ? AuthChange.Login.decode(body) : change.parse(body);
            }
            case DOWNGRADE -> ProtoParser.parse(DowngradeRequest.parser(), body);
            case CLUSTER_VERSION, LEASE_EXPIRE -> throw new IllegalArgumentException("only the leader proposes it");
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
