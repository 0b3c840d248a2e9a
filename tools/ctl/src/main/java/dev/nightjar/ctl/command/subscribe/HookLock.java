/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * Admits one hook, and one run of its program, to a state file or a directory. Not thread-safe.
 *
 * <p>A program survives a kill of its hook. If the next hook did not wait for it, the old run could apply its changes
 * after newer ones. The lock file therefore names the running program. Until it does, the program can be recognized by
 * its standard input.
 */
final class HookLock implements Closeable {
    private static final Path PROC = Path.of("/proc");
    private static final int MAX_RECORD_BYTES = 256;

    /** In {@code /proc/PID/stat}, counted from the state, which follows the name. */
    private static final int START_TIME_FIELD = 19;

    private final FileChannel channel;
    private final Path inputFile;

    private HookLock(FileChannel channel, Path inputFile) {
        this.channel = channel;
        this.inputFile = inputFile;
    }

    /**
     * @param inputFile a name that only the holder uses, for the input of the program while it is being started
     * @param subject what is locked, for the error message
     */
    static HookLock acquire(Path file, Path inputFile, String subject) throws IOException {
        FileChannel channel = OwnerOnlyFiles.open(file, CREATE, READ, WRITE, NOFOLLOW_LINKS);
        boolean locked = false;
        try {
            locked = channel.tryLock() != null;
        } catch (OverlappingFileLockException _) {
            // The other holder is in this JVM.
        } finally {
            if (!locked) {
                channel.close();
            }
        }
        if (!locked) {
            throw new CtlException(ExitCode.ERROR, subject + " is in use by another 'nightjar ctl subscribe'");
        }
        return new HookLock(channel, inputFile);
    }

    Path inputFile() {
        return inputFile;
    }

    void recordProgram(long pid) throws IOException {
        channel.truncate(0);
        Channels.newOutputStream(channel).write(identity(pid).getBytes(UTF_8));
    }

    void forgetProgram() throws IOException {
        channel.truncate(0);
    }

    /** Returns the process ID of a program that an earlier holder has left running. */
    OptionalLong findOrphan() throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(MAX_RECORD_BYTES);
        channel.read(buffer, 0);
        String record = new String(buffer.array(), 0, buffer.position(), UTF_8);
        if (record.matches("[0-9]{1,18} .+")) {
            long pid = Long.parseLong(record.substring(0, record.indexOf(' ')));
            return identity(pid).equals(record) ? OptionalLong.of(pid) : OptionalLong.empty();
        }
        if (!Files.exists(inputFile)) {
            return OptionalLong.empty();
        }
        return ProcessHandle.allProcesses()
                .mapToLong(ProcessHandle::pid)
                .filter(this::readsInput)
                .findFirst();
    }

    private boolean readsInput(long pid) {
        try {
            return Files.isSameFile(PROC.resolve(pid + "/fd/0"), inputFile);
        } catch (IOException _) {
            return false; // it has exited or belongs to another user, or there is no procfs
        }
    }

    static boolean isRunning(ProcessHandle process) {
        return process.isAlive() && !identity(process.pid()).isEmpty();
    }

    /** Returns a text that differs for a process that reuses the ID, and is empty for one that has exited. */
    private static String identity(long pid) {
        if (!Files.exists(PROC.resolve("self/stat"))) {
            return ProcessHandle.of(pid)
                    .flatMap(process -> process.info().startInstant())
                    .map(start -> pid + " " + start)
                    .orElse("");
        }
        // ProcessHandle takes a zombie for alive, and its start time moves when the clock is set.
        try {
            String stat = Files.readString(PROC.resolve(pid + "/stat"), ISO_8859_1);
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
            Path boot = PROC.resolve("sys/kernel/random/boot_id");
            return fields[0].equals("Z")
                    ? ""
                    : pid + " " + fields[START_TIME_FIELD]
                            + (Files.exists(boot) ? " " + Files.readString(boot).strip() : "");
        } catch (IOException _) {
            return "";
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
