/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The directory of {@code --into}. Not thread-safe.
 *
 * <pre>
 * color -&gt; ..data/color                        see {@link KeyLinks}
 * ..data -&gt; ..nightjar/generation-ID/files     replaced atomically
 * ..nightjar/generation-ID/                    two of them; see {@link Generation}
 * ..nightjar/unacknowledged                    exists from before a change until the program has succeeded
 * </pre>
 *
 * <p>A batch is applied to the spare generation, which is then published. After a grace period for its readers, the
 * other generation catches up by the keys of that batch, and becomes the spare. Only a snapshot, which is built as a
 * new generation, costs time in proportion to all keys.
 */
final class KeyDirectory implements Closeable {

    /** How long a replaced generation stays as it is. Also the least time between two publications. */
    static final Duration READER_GRACE = Duration.ofMillis(250);

    /** Changes are collected up to about this size, so that a key that changes often is written once. */
    private static final long MAX_COLLECTED_BYTES = 8 << 20;

    private static final int COLLECTED_ENTRY_OVERHEAD_BYTES = 256;

    private final Path directory;
    private final Path own;
    private final Path unacknowledgedFile;
    private final ByteString prefix;
    private final FileModes modes;
    private final Console console;
    private final HookLock lock;
    private final KeyLinks links;

    /** The keys in which the spare differs from the published generation. */
    private final NameLog changed;

    private @Nullable Generation published;
    private @Nullable Generation spare;
    private SpareState spareState = SpareState.USELESS;
    private long publishedAtNanos;

    /** Whether the published files have been verified since the last batch. */
    private boolean justVerified;

    /** Whether they were then not as recorded. */
    private boolean drifted;

    /** The position that the published files are equal to. */
    private Position position = Position.NONE;

    private boolean unacknowledged;

    private enum SpareState {
        /** Equal to the published generation. */
        READY,
        /** Differs in the keys of {@link #changed}. */
        BEHIND,
        /** Absent, or differs in unknown keys. */
        USELESS
    }

    private KeyDirectory(Path directory, ByteString prefix, FileModes modes, Console console, HookLock lock)
            throws IOException {
        this.directory = directory;
        this.prefix = prefix;
        this.modes = modes;
        this.console = console;
        this.lock = lock;
        own = directory.resolve(FileNames.PRIVATE);
        unacknowledgedFile = own.resolve("unacknowledged");
        links = new KeyLinks(directory, requireDirectory(own.resolve("directories"), modes), modes);
        changed = new NameLog(own);
        publishedAtNanos = console.nanoTime().getAsLong() - READER_GRACE.toNanos();
    }

    /**
     * Creates a directory if needed, and locks it.
     *
     * @param prefix is removed from each key to get its file name; all keys must start with it
     */
    static KeyDirectory open(Path path, ByteString prefix, FileModes modes, Console console) throws IOException {
        boolean created = !Files.exists(path);
        if (created) {
            modes.createDirectories(path.toAbsolutePath());
        } else if (!Files.isDirectory(path)) {
            throw CtlException.badArguments("--into needs a directory, which " + path + " is not");
        }
        Path directory = path.toRealPath();
        var _ = publishedRoot(directory);
        Path own = requireDirectory(directory.resolve(FileNames.PRIVATE), modes);
        HookLock lock = HookLock.acquire(own.resolve("lock"), own.resolve("input"), "the directory " + path);
        try {
            modes.setOnDirectory(own);
            KeyDirectory opened = new KeyDirectory(directory, prefix, modes, console, lock);
            if (created) {
                opened.links.ownRoot();
            }
            return opened;
        } catch (IOException | RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    private static Path requireDirectory(Path path, FileModes modes) throws IOException {
        switch (Entries.kind(path)) {
            case ABSENT -> modes.createDirectory(path);
            case DIRECTORY -> {}
            case FILE, LINK, OTHER -> throw foreign(path);
        }
        return path;
    }

    private static CtlException foreign(Path path) {
        return new CtlException(
                ExitCode.ERROR,
                path + " was not created by --into, which needs this name; move it or use another directory");
    }

    /** Returns the generation that {@code ..data} refers to, or null if there is no such link. */
    private static @Nullable Path publishedRoot(Path directory) throws IOException {
        Path link = directory.resolve(FileNames.DATA);
        Entries.Kind kind = Entries.kind(link);
        if (kind == Entries.Kind.ABSENT) {
            return null;
        }
        Path target = kind == Entries.Kind.LINK ? Files.readSymbolicLink(link) : link;
        if (!target.toString()
                .matches(
                        Pattern.quote(FileNames.PRIVATE) + "/" + Generation.NAME_PREFIX + "\\w+/" + Generation.FILES)) {
            throw foreign(link);
        }
        return directory.resolve(target.subpath(0, 2));
    }

    HookLock lock() {
        return lock;
    }

    /**
     * Checks what an earlier hook has left. Call this once, before the first batch.
     *
     * @param start where the subscription would start
     * @return the position of the files, which is not before {@code start}, or none if they need a snapshot
     */
    Position resume(Position start) throws IOException {
        unacknowledged = Files.exists(unacknowledgedFile);
        Path root = publishedRoot(directory);
        Generation current = root == null ? null : new Generation(root, modes, this::evict);
        Position recorded = null;
        if (current != null && current.hasAllDirectories()) {
            published = current;
            recorded = current.verify();
            justVerified = true;
            drifted = recorded == null;
            if (drifted) {
                console.notice(
                        "the files in " + directory + " or their mode have changed; repairing them from a snapshot");
            }
        }
        adoptOtherGenerations();
        if (current == null || recorded == null || start.isNone() || recorded.revision() < start.revision()) {
            return Position.NONE;
        }
        position = recorded;
        long before = links.modifications();
        if (links.retain(current) != current.verifiedFiles()) {
            Entries.walk(current.files(), (entry, attributes) -> {
                if (attributes.isRegularFile()) {
                    link(current.files().relativize(entry));
                }
            });
        }
        if (links.modifications() != before) {
            markUnacknowledged();
        }
        return position;
    }

    /** Keeps one that can be the spare, and deletes the rest. */
    private void adoptOtherGenerations() throws IOException {
        List<Path> roots = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(own, Generation.NAME_PREFIX + "*")) {
            entries.forEach(roots::add);
        }
        for (Path root : roots) {
            if (published != null && root.equals(published.root())) {
                continue;
            }
            Generation other = new Generation(root, modes, this::evict);
            Generation model = spare == null && !drifted ? published : null;
            if ((model != null && other.verifyAsCopyOf(model))
                    || (evictForeignFiles(other) && model != null && other.isSameAs(model))) {
                spare = other;
                spareState = SpareState.READY;
            } else {
                Entries.deleteTree(root);
            }
        }
    }

    /** Applies a batch, and publishes the result if it differs. Skips the changes that the files already have. */
    void apply(Batch batch) throws IOException {
        Update update = new Update();
        batch.forEach(update);
        update.flush();
        boolean advanced = update.isSnapshot || !isAheadOf(batch.position());
        if (advanced) {
            position = batch.position();
        }
        if (update.next != null) {
            publish(update.next, update.isSnapshot);
        }
        justVerified = false;
    }

    /** Returns whether the files have changes from after a position, as when a subscription repeats them after a kill. */
    boolean isAheadOf(Position other) {
        return position.revision() > other.revision();
    }

    private void publish(Generation next, boolean isSnapshot) throws IOException {
        Generation previous = published;
        if (isSnapshot && previous != null && !justVerified) {
            drifted = previous.verify() == null;
        }
        boolean differs = previous == null ? !next.isEmpty() : differs(next, previous, isSnapshot);
        if (differs) {
            markUnacknowledged();
        }
        long before = links.modifications();
        if (previous == null) {
            var _ = links.retain(next); // nobody reads yet, and there are few links to look at
        }
        // A link that is created before the swap starts to work with it. A file that becomes a directory has to wait.
        AtomicBoolean incomplete = new AtomicBoolean();
        AtomicBoolean vanished = new AtomicBoolean();
        changed.forEach(name -> {
            if (!next.hasFile(name)) {
                vanished.set(true);
            } else if (links.add(name) != null) {
                incomplete.set(true);
            }
        });
        next.writeRecord(position);
        Generation current;
        if (previous != null && !drifted && !differs && next.isSameAs(previous)) {
            current = previous;
            current.writeRecord(position);
            spare = next;
            spareState = SpareState.READY;
        } else {
            swap(next);
            current = next;
            spare = previous;
            spareState = isSnapshot ? SpareState.USELESS : SpareState.BEHIND;
            if (previous != null && drifted) {
                evictUnknownEntries(previous);
            }
            drifted = false;
        }
        if (isSnapshot && previous != null) {
            var _ = links.retain(current);
        }
        if (vanished.get()) {
            changed.forEach(name -> {
                if (!current.hasFile(name)) {
                    links.remove(name);
                    if (current.isShadowed(name)) {
                        report(name, "other keys need a directory of this name");
                    }
                }
            });
        }
        if (incomplete.get()) {
            changed.forEach(name -> {
                if (current.hasFile(name)) {
                    link(name);
                }
            });
        }
        if (links.modifications() != before) {
            markUnacknowledged();
        }
    }

    /** The digests miss a change that somebody has already made by hand while {@code next} was published. */
    private boolean differs(Generation next, Generation previous, boolean isSnapshot) throws IOException {
        AtomicBoolean differs = new AtomicBoolean(!next.looksLike(previous));
        if (!differs.get() && !isSnapshot) {
            changed.forEach(name -> differs.compareAndSet(false, !next.agreesWith(previous, name)));
        }
        return differs.get();
    }

    private void swap(Generation next) throws IOException {
        Path link = own.resolve("next");
        Files.deleteIfExists(link);
        Files.createSymbolicLink(link, directory.relativize(next.files()));
        var _ = publishedRoot(directory); // somebody may have taken the name meanwhile
        Files.move(link, directory.resolve(FileNames.DATA), ATOMIC_MOVE);
        published = next;
        publishedAtNanos = console.nanoTime().getAsLong();
    }

    private void link(Path name) throws IOException {
        String obstacle = links.add(name);
        if (obstacle != null) {
            report(name, obstacle);
        }
    }

    private void awaitReaders() {
        long remainingNanos =
                publishedAtNanos + READER_GRACE.toNanos() - console.nanoTime().getAsLong();
        if (remainingNanos > 0) {
            console.pause().accept(Duration.ofNanos(remainingNanos));
        }
    }

    /** Makes the spare equal to the published generation, which also removes the last copy of deleted values. */
    void prepareSpare() throws IOException {
        if (published == null || drifted || spareState == SpareState.READY) {
            return;
        }
        if (spare != null) {
            awaitReaders();
        }
        if (spare != null && spareState == SpareState.BEHIND) {
            spare.beginChanges();
            spare.catchUp(published, changed);
        } else {
            if (spare != null) {
                delete(spare);
            }
            spare = Generation.create(own, modes, this::evict);
            spare.copy(published);
        }
        spare.writeRecord(position);
        spareState = SpareState.READY;
    }

    private static void delete(Generation generation) throws IOException {
        generation.beginChanges();
        Entries.deleteTree(generation.root());
    }

    /** Saves what others have put into a generation before it is deleted. Returns whether it is as recorded. */
    private boolean evictForeignFiles(Generation generation) throws IOException {
        if (!generation.hasAllDirectories() || !generation.hasRecord()) {
            return false;
        }
        if (generation.verify() != null) {
            return true;
        }
        evictUnknownEntries(generation);
        return false;
    }

    private void evictUnknownEntries(Generation generation) throws IOException {
        Entries.walk(generation.files(), (entry, attributes) -> {
            Path name = generation.files().relativize(entry);
            if (!attributes.isDirectory()
                    && !(attributes.isRegularFile()
                            && (links.contains(name) || (published != null && published.hasFile(name))))) {
                evict(entry);
            }
        });
    }

    private void evict(Path entry) throws IOException {
        Path found = requireDirectory(own.resolve("lost+found"), new FileModes(0600));
        Path target = Files.createTempDirectory(found, null).resolve(entry.getFileName());
        Files.move(entry, target, ATOMIC_MOVE);
        console.notice("moved an unknown file out of " + FileNames.DATA + ", to " + Quoted.of(target.toString()));
    }

    private void markUnacknowledged() throws IOException {
        if (!unacknowledged) {
            OwnerOnlyFiles.open(unacknowledgedFile, CREATE, WRITE, NOFOLLOW_LINKS)
                    .close();
            Entries.syncDirectory(own);
            unacknowledged = true;
        }
    }

    /** Returns whether the files have changed since {@link #acknowledge}, even if that was in an earlier process. */
    boolean isUnacknowledged() {
        return unacknowledged;
    }

    void acknowledge() throws IOException {
        Files.deleteIfExists(unacknowledgedFile);
        unacknowledged = false;
    }

    /** Records that the files are still current after batches that have not changed them. */
    void savePosition() throws IOException {
        if (published != null && !position.equals(published.recordedPosition())) {
            published.writeRecord(position);
        }
    }

    private void report(Path name, String cause) {
        report(prefix.concat(ByteString.copyFromUtf8(name.toString())), cause);
    }

    private void report(ByteString key, String cause) {
        String shown = key.size() > 2 * FileNames.MAX_NAME_BYTES
                ? Quoted.of(key.substring(0, FileNames.MAX_NAME_BYTES)) + "..."
                : Quoted.of(key);
        console.notice("the key " + shown + " has no file: " + cause);
    }

    @Override
    public void close() throws IOException {
        try (lock) {
            changed.close();
        }
    }

    /** Applies the responses of one batch to an unpublished generation. */
    private final class Update implements Batch.Visitor {
        /** An empty value stands for a deletion. */
        private final Map<Path, Optional<ByteString>> collected = new LinkedHashMap<>();

        private long collectedBytes;
        private @Nullable Generation next;
        private boolean isSnapshot;

        @Override
        public void visit(SubscribeResponse response) throws IOException {
            if (response.hasReset()) {
                beginSnapshot();
            }
            for (KeyValue entry : response.getSnapshot().getKvsList()) {
                collect(entry.getKey(), Optional.of(entry.getValue()));
            }
            for (Event event : response.getChanges().getEventsList()) {
                KeyValue entry = event.getKv();
                if (isSnapshot || entry.getModRevision() > position.revision()) {
                    collect(
                            entry.getKey(),
                            event.getType() == Event.Type.PUT ? Optional.of(entry.getValue()) : Optional.empty());
                }
            }
        }

        private void beginSnapshot() throws IOException {
            collected.clear();
            collectedBytes = 0;
            changed.clear();
            if (next != null) {
                delete(next);
            }
            if (spare != null) {
                awaitReaders();
                if (!justVerified) {
                    var _ = evictForeignFiles(spare);
                }
                delete(spare);
                spare = null;
            }
            spareState = SpareState.USELESS;
            next = Generation.create(own, modes, KeyDirectory.this::evict);
            isSnapshot = true;
        }

        private void collect(ByteString key, Optional<ByteString> value) throws IOException {
            ByteString name = key.substring(prefix.size());
            String objection = FileNames.objection(name);
            if (objection != null) {
                if (value.isPresent()) {
                    report(key, objection);
                }
                return;
            }
            collected.put(Path.of(name.toStringUtf8()), value);
            collectedBytes += COLLECTED_ENTRY_OVERHEAD_BYTES
                    + name.size()
                    + value.map(ByteString::size).orElse(0);
            if (collectedBytes >= MAX_COLLECTED_BYTES) {
                flush();
            }
        }

        void flush() throws IOException {
            for (var change : collected.entrySet()) {
                Generation target = next == null ? takeSpare() : next;
                Path name = change.getKey();
                changed.add(name);
                ByteString value = change.getValue().orElse(null);
                if (value == null) {
                    target.delete(name, changed::add);
                } else {
                    target.put(name, value, published == null ? null : published.find(name, value), changed::add);
                }
            }
            collected.clear();
            collectedBytes = 0;
        }

        private Generation takeSpare() throws IOException {
            prepareSpare();
            Generation taken = Objects.requireNonNull(spare, "changes before the first snapshot");
            spare = null;
            spareState = SpareState.USELESS;
            changed.clear();
            taken.beginChanges();
            next = taken;
            return taken;
        }
    }
}
