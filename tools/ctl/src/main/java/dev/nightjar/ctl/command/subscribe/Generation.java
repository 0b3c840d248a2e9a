/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A tree with a file for each key. Its content depends only on the keys and values, not on the order of their changes.
 * Files are never modified, so generations share them as hard links. Not thread-safe.
 *
 * <pre>
 * files/      what readers see
 * shadowed/   the values of keys such as a beside a/b, which appear when the directory in their place has gone
 * record      the digest and the position; absent while the generation is being changed
 * </pre>
 *
 * <p>The digest is a sum of the hashes of all files, so a change updates it at the cost of the change. It tells whether a
 * batch has changed anything, and at a start whether somebody else has, or a power failure has lost writes.
 */
final class Generation {
    static final String NAME_PREFIX = "generation-";
    static final String FILES = "files";

    private static final String SHADOWED = "shadowed";
    private static final String RECORD = "record";

    /** Stands for the hash of an entry that this class would not have created. */
    private static final long FOREIGN = 0x9e3779b97f4a7c15L;

    private final FileModes modes;
    private final NameLog.Visitor evictor;

    private final byte[] buffer = new byte[8192];
    private Path root;
    private long visibleDigest;
    private long shadowedDigest;
    private Position recordedPosition = Position.NONE;

    /** As of {@link #verify}. */
    private long verifiedFiles;

    /** @param evictor moves away an entry, given by its absolute path, that somebody else has put into the tree */
    Generation(Path root, FileModes modes, NameLog.Visitor evictor) {
        this.root = root;
        this.modes = modes;
        this.evictor = evictor;
    }

    static Generation create(Path parent, FileModes modes, NameLog.Visitor evictor) throws IOException {
        Generation created = new Generation(parent.resolve(newName()), modes, evictor);
        for (Path directory : created.directories()) {
            modes.createDirectory(directory);
        }
        return created;
    }

    private static String newName() {
        return NAME_PREFIX + HexFormat.of().toHexDigits(new Random().nextLong());
    }

    private List<Path> directories() {
        return List.of(root, files(), root.resolve(SHADOWED));
    }

    Path root() {
        return root;
    }

    Path files() {
        return root.resolve(FILES);
    }

    private Path shadow(Path name) {
        return root.resolve(SHADOWED).resolve(FileNames.flatten(name));
    }

    boolean hasAllDirectories() throws IOException {
        for (Path directory : directories()) {
            if (Entries.kind(directory) != Entries.Kind.DIRECTORY) {
                return false;
            }
        }
        return true;
    }

    boolean hasFile(Path name) throws IOException {
        return Entries.kind(files(), name) == Entries.Kind.FILE;
    }

    boolean isShadowed(Path name) throws IOException {
        return Entries.kind(shadow(name)) == Entries.Kind.FILE;
    }

    boolean isEmpty() {
        return visibleDigest == 0;
    }

    /** Returns whether readers would see no difference. */
    boolean looksLike(Generation other) {
        return visibleDigest == other.visibleDigest;
    }

    /** Returns whether both have the same file of this name, or neither has one. */
    boolean agreesWith(Generation other, Path name) throws IOException {
        boolean exists = hasFile(name);
        return exists == other.hasFile(name)
                && (!exists
                        || Files.isSameFile(files().resolve(name), other.files().resolve(name)));
    }

    boolean isSameAs(Generation other) {
        return looksLike(other) && shadowedDigest == other.shadowedDigest;
    }

    /** Returns the file with the value of a key, or null. */
    private @Nullable Path locate(Path name) throws IOException {
        return switch (Entries.kind(files(), name)) {
            case FILE -> files().resolve(name);
            case DIRECTORY -> isShadowed(name) ? shadow(name) : null;
            case ABSENT, LINK, OTHER -> null;
        };
    }

    /** Returns the file of a key if it has this value and the right mode, or else null. */
    @Nullable
    Path find(Path name, ByteString value) throws IOException {
        Path file = locate(name);
        return file != null
                        && Files.size(file) == value.size()
                        && modes.isSetOn(file)
                        && ByteString.copyFrom(Files.readAllBytes(file)).equals(value)
                ? file
                : null;
    }

    /**
     * Sets the value of a key.
     *
     * @param existing a file with this value, which is shared instead of written again
     * @param moved takes the other keys that become shadowed
     */
    void put(Path name, ByteString value, @Nullable Path existing, NameLog.Visitor moved) throws IOException {
        createParents(name, moved);
        Path target = files().resolve(name);
        Entries.Kind kind = evictIfSpecial(target);
        boolean shadowed = kind == Entries.Kind.DIRECTORY;
        if (shadowed) {
            target = shadow(name);
            kind = evictIfSpecial(target);
        }
        String id = shadowed ? FileNames.flatten(name) : name.toString();
        boolean replaces = kind == Entries.Kind.FILE;
        long difference = hash(id, value) - (replaces ? hash(id, target) : 0);
        Path written = replaces ? root.resolve("next") : target;
        if (existing == null) {
            modes.createFile(written, value);
        } else {
            Files.createLink(written, existing);
        }
        if (replaces) {
            Files.move(written, target, ATOMIC_MOVE);
            Files.deleteIfExists(written); // rename does nothing if both are links to one file
        }
        if (shadowed) {
            shadowedDigest += difference;
        } else {
            visibleDigest += difference;
        }
    }

    private void createParents(Path name, NameLog.Visitor moved) throws IOException {
        for (int depth = 1; depth < name.getNameCount(); depth++) {
            Path parent = name.subpath(0, depth);
            Path path = files().resolve(parent);
            Entries.Kind kind = evictIfSpecial(path);
            if (kind == Entries.Kind.FILE) {
                visibleDigest -= hash(parent.toString(), path);
                shadowedDigest += hash(FileNames.flatten(parent), path);
                Files.move(path, shadow(parent), ATOMIC_MOVE);
                moved.visit(parent);
            }
            if (kind != Entries.Kind.DIRECTORY) {
                modes.createDirectory(path);
            }
        }
    }

    private Entries.Kind evictIfSpecial(Path path) throws IOException {
        Entries.Kind kind = Entries.kind(path);
        if (kind != Entries.Kind.LINK && kind != Entries.Kind.OTHER) {
            return kind;
        }
        evictor.visit(path);
        return Entries.Kind.ABSENT;
    }

    /** @param moved takes the key that is no longer shadowed, if there is one */
    void delete(Path name, NameLog.Visitor moved) throws IOException {
        Path file = locate(name);
        if (file == null) {
            return;
        }
        if (!file.startsWith(files())) {
            shadowedDigest -= hash(FileNames.flatten(name), file);
            Files.delete(file);
            return;
        }
        visibleDigest -= hash(name.toString(), file);
        Files.delete(file);
        for (Path parent = name.getParent();
                parent != null && Entries.deleteIfEmpty(files().resolve(parent));
                parent = parent.getParent()) {
            if (isShadowed(parent)) {
                shadowedDigest -= hash(FileNames.flatten(parent), shadow(parent));
                visibleDigest += hash(parent.toString(), shadow(parent));
                Files.move(shadow(parent), files().resolve(parent), ATOMIC_MOVE);
                moved.visit(parent);
                return;
            }
        }
    }

    /** Becomes equal to {@code source}, which differs only in these keys. */
    void catchUp(Generation source, NameLog names) throws IOException {
        names.forEach(name -> {
            Path file = source.locate(name);
            if (file == null) {
                delete(name, _ -> {});
            } else {
                put(name, ByteString.EMPTY, file, _ -> {}); // the value matters only for the digest
            }
        });
        adoptDigest(source);
    }

    /** Fills an empty generation with the files of another. */
    void copy(Generation source) throws IOException {
        for (String part : List.of(FILES, SHADOWED)) {
            Path from = source.root.resolve(part);
            Path to = root.resolve(part);
            Entries.walk(from, (entry, attributes) -> {
                Path target = to.resolve(from.relativize(entry));
                if (attributes.isRegularFile()) {
                    Files.createLink(target, entry);
                } else if (attributes.isDirectory() && !entry.equals(from)) {
                    modes.createDirectory(target);
                }
            });
        }
        adoptDigest(source);
    }

    private void adoptDigest(Generation source) {
        visibleDigest = source.visibleDigest;
        shadowedDigest = source.shadowedDigest;
    }

    /** Prepares for changes. A reader that still has the old path then gets errors, and not a mix of revisions. */
    void beginChanges() throws IOException {
        Path renamed = root.resolveSibling(newName());
        Files.move(root, renamed, ATOMIC_MOVE);
        root = renamed;
        Files.deleteIfExists(root.resolve(RECORD));
        Files.deleteIfExists(root.resolve("next")); // left by a kill
    }

    void writeRecord(Position position) throws IOException {
        Path next = root.resolve("next");
        Files.deleteIfExists(next);
        try (FileChannel channel = OwnerOnlyFiles.open(next, CREATE_NEW, WRITE)) {
            String text = digest() + " " + position.revision() + " " + position.token() + "\n";
            Channels.newOutputStream(channel).write(text.getBytes(ISO_8859_1));
        }
        Files.move(next, root.resolve(RECORD), ATOMIC_MOVE);
        recordedPosition = position;
    }

    Position recordedPosition() {
        return recordedPosition;
    }

    boolean hasRecord() throws IOException {
        return Entries.kind(root.resolve(RECORD)) == Entries.Kind.FILE;
    }

    /**
     * Computes the digest from all files, and corrects the modes of the directories.
     *
     * @return the recorded position, or null if the files are not as recorded
     */
    @Nullable
    Position verify() throws IOException {
        visibleDigest = 0;
        shadowedDigest = 0;
        verifiedFiles = 0;
        modes.setOnDirectory(root);
        Path files = files();
        Entries.walk(files, (entry, attributes) -> {
            if (attributes.isDirectory()) {
                modes.setOnDirectory(entry);
            } else {
                verifiedFiles++;
                visibleDigest += attributes.isRegularFile()
                        ? hash(files.relativize(entry).toString(), entry)
                        : FOREIGN;
            }
        });
        Entries.walk(root.resolve(SHADOWED), (entry, attributes) -> {
            if (attributes.isRegularFile()) {
                shadowedDigest += hash(String.valueOf(entry.getFileName()), entry);
            }
        });
        String record = hasRecord() ? Files.readString(root.resolve(RECORD), ISO_8859_1) : "";
        if (!record.matches(digest() + " [0-9]{1,18} [!-~]*\n")) {
            return null;
        }
        String[] fields = record.split("[ \n]", -1);
        recordedPosition = new Position(Long.parseLong(fields[1]), fields[2]);
        return recordedPosition;
    }

    long verifiedFiles() {
        return verifiedFiles;
    }

    /** Returns whether all files are hard links to those of a verified generation. Much faster than {@link #verify}. */
    boolean verifyAsCopyOf(Generation source) throws IOException {
        if (!hasAllDirectories()
                || !hasRecord()
                || !Files.readString(root.resolve(RECORD), ISO_8859_1).startsWith(source.digest())) {
            return false;
        }
        AtomicLong files = new AtomicLong();
        AtomicLong shared = new AtomicLong();
        Entries.walk(files(), (entry, attributes) -> {
            if (attributes.isDirectory()) {
                modes.setOnDirectory(entry);
                return;
            }
            files.incrementAndGet();
            Path original = source.root.resolve(root.relativize(entry));
            if (attributes.isRegularFile()
                    && attributes.fileKey() != null
                    && attributes.fileKey().equals(fileKey(original))) {
                shared.incrementAndGet();
            }
        });
        modes.setOnDirectory(root);
        adoptDigest(source);
        return source.shadowedDigest == 0 && files.get() == source.verifiedFiles && shared.get() == files.get();
    }

    private static @Nullable Object fileKey(Path file) {
        try {
            return Files.readAttributes(file, BasicFileAttributes.class, NOFOLLOW_LINKS)
                    .fileKey();
        } catch (IOException _) {
            return null; // the caller then compares the contents
        }
    }

    private String digest() {
        return HexFormat.of().toHexDigits(visibleDigest) + HexFormat.of().toHexDigits(shadowedDigest);
    }

    private long hash(String id, ByteString value) {
        return hasher(id).putBytes(value.asReadOnlyByteBuffer()).hash().asLong();
    }

    /** Guards against accidents only. SHA-256 is several times slower without the optimizing compiler. */
    private static Hasher hasher(String id) {
        return Hashing.murmur3_128().newHasher().putBytes(id.getBytes(UTF_8)).putByte((byte) 0);
    }

    private long hash(String id, Path file) throws IOException {
        if (!modes.isSetOn(file)) {
            return FOREIGN;
        }
        Hasher hasher = hasher(id);
        try (InputStream input = Files.newInputStream(file, NOFOLLOW_LINKS)) {
            for (int count = input.read(buffer); count >= 0; count = input.read(buffer)) {
                hasher.putBytes(buffer, 0, count);
            }
        }
        return hasher.hash().asLong();
    }
}
