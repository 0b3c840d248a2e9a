/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import dev.nightjar.core.auth.Caller;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.function.ObjIntConsumer;

/**
 * The form of one log entry: a batch of commands.
 *
 * <pre>
 *   entry   = format (1 byte, 2) | member (8) | number (8) | count (4) | command × count
 *   command = type (1) | caller | length (4) | body (the client's own request bytes)
 *   caller  = auth revision (8) | length (4) | user name; absent unless the highest bit of the type is set
 * </pre>
 *
 * <p>Numbers are big-endian; member and number are those of the {@link EntryOrigin}, which entries of format 1 do not
 * have. Stateless.
 */
public final class CommandCodec {
    private static final byte FORMAT = 2;

    private static final byte FORMAT_WITHOUT_ORIGIN = 1;

    /** Bytes of an entry besides its commands. */
    public static final int ENTRY_HEADER_BYTES = 21;

    /** In the byte of a command's type: who sent it follows. */
    private static final int HAS_CALLER = 0x80;

    /** Bytes of a command that nobody sent, besides its body. */
    public static final int COMMAND_HEADER_BYTES = 5;

    private CommandCodec() {}

    /** Writes the head of an entry. */
    public static void putEntryHeader(ByteBuffer out, EntryOrigin origin, int commandCount) {
        out.put(FORMAT).putLong(origin.member()).putLong(origin.number()).putInt(commandCount);
    }

    /** Reads who has made an entry, and leaves its position as it is. */
    public static EntryOrigin originOf(ByteBuffer entry) {
        ByteBuffer in = entry.duplicate();
        return takeFormat(in) == FORMAT ? new EntryOrigin(in.getLong(), in.getLong()) : EntryOrigin.NONE;
    }

    /** Bytes of a command. */
    public static int bytes(Caller caller, byte[] body) {
        int name = isAnonymous(caller) ? 0 : Long.BYTES + Integer.BYTES + name(caller).length;
        return COMMAND_HEADER_BYTES + name + body.length;
    }

    /** Writes one command: its type, who sent it unless that is nobody, and the length of the body and the body. */
    public static void putCommand(ByteBuffer out, CommandType type, Caller caller, byte[] body) {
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

    /** Reads the head of an entry and returns the number of its commands. */
    static int takeEntryHeader(ByteBuffer in) {
        if (takeFormat(in) == FORMAT) {
            in.position(in.position() + 2 * Long.BYTES);
        }
        return in.getInt();
    }

    private static byte takeFormat(ByteBuffer in) {
        byte format = in.get();
        if (format != FORMAT && format != FORMAT_WITHOUT_ORIGIN) {
            throw new IllegalStateException(
                    "the log holds an entry of format " + format + ", which this version does not know");
        }
        return format;
    }

    /** One command as the log has it. */
    record Command(CommandType type, Caller caller, byte[] body) {}

    /** Reads the next command. */
    static Command takeCommand(ByteBuffer in) {
        int first = in.get() & 0xff;
        CommandType type = CommandType.of(first & ~HAS_CALLER);
        Caller caller = Caller.ANONYMOUS;
        if ((first & HAS_CALLER) != 0) {
            long authRevision = in.getLong();
            caller = new Caller(new String(takeBytes(in), StandardCharsets.UTF_8), authRevision);
        }
        return new Command(type, caller, takeBytes(in));
    }

    /** Moves past the next command without copying it, and passes on its type and the position of its body. */
    static void skipCommand(ByteBuffer in, ObjIntConsumer<CommandType> body) {
        int first = in.get() & 0xff;
        if ((first & HAS_CALLER) != 0) {
            in.position(in.position() + Long.BYTES);
            int nameLength = takeLength(in);
            in.position(in.position() + nameLength);
        }
        int length = takeLength(in);
        body.accept(CommandType.of(first & ~HAS_CALLER), in.position());
        in.position(in.position() + length);
    }

    private static byte[] takeBytes(ByteBuffer in) {
        byte[] bytes = new byte[takeLength(in)];
        in.get(bytes);
        return bytes;
    }

    private static int takeLength(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new IllegalStateException("a command of impossible length " + length);
        }
        return length;
    }

    /**
     * Sees that this version can read an entry that another member has made, and leaves its position as it is. Once in
     * the log, one that cannot be read stops every member for good.
     *
     * @throws IllegalStateException if it cannot be read
     */
    public static void check(ByteBuffer entry) {
        ByteBuffer in = entry.duplicate();
        try {
            int count = takeEntryHeader(in);
            for (int i = 0; i < count; i++) {
                CommandChecks.check(takeCommand(in));
            }
            if (count < 1 || in.hasRemaining()) {
                throw new IllegalStateException("an entry that is longer than its " + count + " commands");
            }
        } catch (BufferUnderflowException e) {
            throw new IllegalStateException("an entry that ends too early", e);
        }
    }

    /**
     * Who has made a log entry. By that a member knows its own entries when the log hands them over, whoever leads.
     *
     * @param member the member's id
     * @param number that of no other entry of this member
     */
    public record EntryOrigin(long member, long number) {
        /** Of entries that nobody waits for. */
        public static final EntryOrigin NONE = new EntryOrigin(0, 0);
    }
}
