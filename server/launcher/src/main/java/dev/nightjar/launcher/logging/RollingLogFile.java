/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import ch.qos.logback.core.Context;
import ch.qos.logback.core.ContextBase;
import ch.qos.logback.core.encoder.EncoderBase;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy;
import ch.qos.logback.core.rolling.helper.CompressionStrategy;
import ch.qos.logback.core.status.Status;
import ch.qos.logback.core.status.StatusListener;
import ch.qos.logback.core.util.FileSize;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log file that Logback's {@link RollingFileAppender} rotates, configured from etcd's
 * {@code --log-rotation-config-json}. Not thread-safe.
 *
 * <p>{@code etcd.log} is archived as {@code etcd-2026-01-31.0.log}, {@code etcd-2026-01-31.1.log} and so on, when it
 * has reached {@code maxsize} or the date has changed. Logback implements {@code maxsize}, {@code maxage},
 * {@code localtime} and {@code compress}; {@code maxbackups} and owner-only file modes are added here.
 *
 * <p>The appender receives encoded lines rather than events, so that it can run behind an {@link AsyncOutput}.
 */
final class RollingLogFile extends OutputStream {
    private static final Logger LOG = LoggerFactory.getLogger(RollingLogFile.class);
    private static final int DEFAULT_MAX_SIZE_MIB = 100;

    private record Archive(Path path, String date, long index) {}

    private final Path directory;
    private final Pattern archiveName;
    private final int maxBackups;
    private final ExecutorService background;
    private final Appender appender = new Appender();

    /** Opens the file. {@code background} compresses and deletes archives, and must run its tasks in order. */
    RollingLogFile(Path path, ServerConfig.Rotation rotation, ExecutorService background) throws IOException {
        if (path.toString().contains("%")) {
            throw new IOException("the path of a rotated log file must not contain '%'");
        }
        String name = path.getFileName().toString();
        int dot = name.contains(".") ? name.lastIndexOf('.') : name.length();
        String stem = name.substring(0, dot);
        String extension = name.substring(dot);
        // Logback finds existing archives only if the pattern has a directory.
        this.directory = Objects.requireNonNullElse(path.getParent(), Path.of("."));
        this.archiveName = Pattern.compile(
                Pattern.quote(stem) + "-(\\d{4}-\\d\\d-\\d\\d)\\.(\\d{1,10})" + Pattern.quote(extension) + "(\\.gz)?");
        this.maxBackups = rotation.maxBackups();
        this.background = background;
        OwnerOnlyFiles.createDirectories(directory);

        Context context = newContext();
        appender.setContext(context);
        appender.setFile(path.toString());
        appender.setEncoder(new IdentityEncoder());

        String date = rotation.localTime() ? "%d{yyyy-MM-dd}" : "%d{yyyy-MM-dd,UTC}";
        var policy = new SizeAndTimeBasedRollingPolicy<byte[]>();
        policy.setContext(context);
        policy.setParent(appender);
        policy.setFileNamePattern(
                directory + "/" + stem + "-" + date + ".%i" + extension + (rotation.compress() ? ".gz" : ""));
        policy.setMaxFileSize(new FileSize(
                (rotation.maxSize() == 0 ? DEFAULT_MAX_SIZE_MIB : rotation.maxSize()) * FileSize.MB_COEFFICIENT));
        policy.setMaxHistory(rotation.maxAge());
        policy.setCleanHistoryOnStart(true);
        policy.start();

        appender.setRollingPolicy(policy);
        appender.start();
        appender.checkOpen();
        background.execute(this::cleanArchives);
    }

    private Context newContext() {
        Context context = new ContextBase() {
            @Override
            public synchronized ExecutorService getExecutorService() {
                return background;
            }

            @Override
            public synchronized ExecutorService getAlternateExecutorService() {
                return background;
            }
        };
        var _ = context.getStatusManager().add((StatusListener) status -> {
            if (status.getOrigin() instanceof CompressionStrategy && status.getLevel() == Status.ERROR) {
                LOG.warn("failed to compress a rotated log file", status.getThrowable());
            }
        });
        return context;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        appender.doAppend(Arrays.copyOfRange(bytes, offset, offset + length));
        appender.checkOpen();
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void close() {
        appender.close();
    }

    /**
     * Deletes the archives beyond {@code maxbackups} and restricts the others, because Logback compresses with the
     * umask.
     */
    private void cleanArchives() {
        try (Stream<Path> files = Files.list(directory)) {
            List<Archive> newestFirst = files.flatMap(this::parseArchive)
                    .sorted(Comparator.comparing(Archive::date)
                            .thenComparingLong(Archive::index)
                            .reversed())
                    .toList();
            for (int i = 0; i < newestFirst.size(); i++) {
                if (maxBackups > 0 && i >= maxBackups) {
                    Files.deleteIfExists(newestFirst.get(i).path());
                } else {
                    OwnerOnlyFiles.restrict(newestFirst.get(i).path());
                }
            }
        } catch (IOException e) {
            LOG.atWarn().addKeyValue("error", e.toString()).log("failed to clean up rotated log files");
        }
    }

    private Stream<Archive> parseArchive(Path file) {
        Matcher name = archiveName.matcher(file.getFileName().toString());
        return name.matches()
                ? Stream.of(new Archive(file, name.group(1), Long.parseLong(name.group(2))))
                : Stream.empty();
    }

    private final class Appender extends RollingFileAppender<byte[]> {
        private IOException openFailure = new IOException("log file is not writable");

        /**
         * Replaces Logback's stream, which uses the umask, and after an error drops lines for up to five minutes before
         * it retries.
         */
        @Override
        public void openFile(String name) throws IOException {
            try {
                setOutputStream(OwnerOnlyFiles.openLog(Path.of(name)));
            } catch (IOException e) {
                openFailure = e;
                throw e;
            }
        }

        @Override
        public void rollover() {
            super.rollover();
            background.execute(RollingLogFile.this::cleanArchives); // queued behind Logback's compression
        }

        /** Logback does not throw I/O errors; it stops the appender or leaves it without a stream. */
        void checkOpen() throws IOException {
            if (!isStarted() || getOutputStream() == null) {
                throw openFailure;
            }
        }

        /** Unlike {@link #stop}, also works after an error and does not wait for background tasks. */
        void close() {
            closeOutputStream();
        }
    }

    private static final class IdentityEncoder extends EncoderBase<byte[]> {
        @Override
        public byte[] encode(byte[] line) {
            return line;
        }

        @Override
        public byte[] headerBytes() {
            return new byte[0];
        }

        @Override
        public byte[] footerBytes() {
            return new byte[0];
        }
    }
}
