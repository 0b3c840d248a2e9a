/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.backup.Upload.Part;
import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.formats.snapshot.BackupRecord;
import dev.nightjar.formats.snapshot.BackupRecord.Kind;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.state.cluster.Timeline;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the files of an archive. Their format is described in {@code docs/internals/backup-format.md}; later
 * releases must read it. Thread-safe.
 */
public final class Archive implements AutoCloseable {
    private static final byte[] MAGIC = "NJBACKUP".getBytes(StandardCharsets.US_ASCII);
    private static final byte VERSION = 2;

    /** The format of release 0.3.0, which has the hash in its header and no digests. */
    private static final byte OLD_VERSION = 1;

    /** In place of a key file, stands for files without encryption. */
    public static final String NO_KEY = "none";

    /**
     * The suffix of the empty marker file of an abandoned branch. It is appended to the name of the branch's last file.
     */
    static final String ABANDONED = ".abandoned";

    /** The empty marker file of an archive that has received encrypted uploads. */
    static final String ENCRYPTED = "encrypted";

    /** Far more than a cluster record needs for the peer URLs of any cluster. */
    private static final int MAX_RECORD_BYTES = 64 << 10;

    /** Kind, revision, sub-revision and three lengths. */
    private static final int RECORD_HEADER_BYTES = 1 + Long.BYTES + Integer.BYTES + 1 + 2 * Integer.BYTES;

    private static final int HEADER_BYTES = Long.BYTES + Integer.BYTES;
    private static final int DIGESTS_BYTES = 2 * Long.BYTES + 3 * Integer.BYTES;

    /** In the order of their codes. */
    private static final List<Kind> KINDS =
            List.of(Kind.PUT, Kind.DELETE, Kind.RAISE, Kind.LEASE, Kind.USER, Kind.ROLE, Kind.AUTH);

    private static final String NOT_TEXT_ADVICE =
            ". The given key file is not UTF-8 text; if the key is text, save it as UTF-8, not as UTF-16";

    private static final Duration RETRY_TIME = Duration.ofMinutes(2);

    private final ArchiveUrl url;
    private final ObjectStore store;
    private final @Nullable ArchiveKey key;

    /** Whether the operator has asked for plaintext, rather than just given no key. */
    private final boolean wantsPlaintext;

    /** The keys for reading, by ID. Maps 0 to null if files without encryption are accepted. */
    private final Map<Integer, @Nullable ArchiveKey> keys = new HashMap<>();

    private volatile Guard guard = () -> {};

    /** Runs before each change of an archive, and prevents it by throwing. */
    @FunctionalInterface
    public interface Guard {
        void check() throws IOException;
    }

    /**
     * What each part says about its upload.
     *
     * @param compactedRevision at the end of the upload, or -1
     * @param epochs all epochs that the uploader knew, oldest first
     */
    record Header(long compactedRevision, List<Timeline.Start> epochs) {}

    /**
     * The checksums that verify the content of an upload. They are encrypted together with the records, because short
     * values could be guessed from them.
     *
     * @param from the {@link HistoryDigest} before the first record; in a base the same as {@code to}
     * @param to the digest after the last record
     * @param hash the uploader's hash of its store at the end of the upload, if it has computed one
     */
    record Digests(int from, int to, @Nullable KvHash hash) {}

    /** The decrypted part of a file. */
    record Body(Digests digests, BackupRecord.Cursor records) {}

    /**
     * A verified file.
     *
     * @param oldDigests null if they are in the body
     */
    record Content(Part part, Header header, @Nullable Digests oldDigests, byte[] headerBytes, ByteBuffer body) {
        Lineage lineage() {
            return new Lineage(part.upload().history(), header.epochs);
        }
    }

    /** Stores the file of a part. */
    @FunctionalInterface
    interface Sink {
        void put(String name, byte[] content) throws IOException;
    }

    /** Thrown for a file that is missing or does not hold what its name says. */
    static final class DamagedFileException extends IOException {
        private static final long serialVersionUID = 1L;

        final transient Upload upload;

        DamagedFileException(Part part, String problem) {
            super("the file " + part.name() + " " + problem);
            upload = part.upload();
        }
    }

    Archive(ArchiveUrl url, ObjectStore store, @Nullable Path keyFile, List<String> oldKeyFiles) throws IOException {
        this.url = url;
        this.store = store;
        wantsPlaintext = Path.of(NO_KEY).equals(keyFile);
        this.key = keyFile == null || wantsPlaintext ? null : addKeys(keyFile);
        if (key == null || oldKeyFiles.contains(NO_KEY)) {
            keys.put(0, null);
        }
        for (String file : oldKeyFiles) {
            if (!file.equals(NO_KEY)) {
                addKeys(Path.of(file));
            }
        }
    }

    /** Accepts the keys of a file for reading, and returns the one for writing. */
    private ArchiveKey addKeys(Path file) throws IOException {
        List<ArchiveKey> read = ArchiveKey.read(file);
        read.forEach(each -> keys.putIfAbsent(each.id(), each));
        return read.getFirst();
    }

    /**
     * Reads the key file, if there is one, but does not access the archive yet. Requests are retried during a short
     * outage.
     *
     * @param oldKeyFiles further keys for reading, among which may be {@link #NO_KEY}
     */
    public static Archive open(ArchiveUrl url, @Nullable Path keyFile, List<String> oldKeyFiles) throws IOException {
        return new Archive(url, ObjectStore.of(url, RETRY_TIME), keyFile, oldKeyFiles);
    }

    /**
     * Opens an archive that reports failures promptly, because an {@link Uploader} does its own retries, or hands the
     * uploads over to another member.
     */
    public static Archive openForUploader(BackupConfig config) throws IOException {
        return new Archive(config.url(), ObjectStore.of(config.url()), config.keyFile(), config.oldKeyFiles());
    }

    ArchiveUrl url() {
        return url;
    }

    ObjectStore store() {
        return store;
    }

    public void setGuard(Guard guard) {
        this.guard = guard;
    }

    /** Returns the store for one change. */
    ObjectStore storeForChange() throws IOException {
        guard.check();
        return store;
    }

    int keyId() {
        return key == null ? 0 : key.id();
    }

    /** Stores the file of a part, unless it is plaintext and the archive is encrypted. */
    void put(String name, byte[] content) throws IOException {
        guardEncryption(List.of());
        storeForChange().put(name, content);
    }

    /**
     * Marks the archive as encrypted if there is a key, or if one of the uploads is encrypted. The mark is looked up each
     * time, because another member may set it, and the archive may be emptied or replaced.
     *
     * @throws IOException if the archive is encrypted and there is no key, unless the operator has asked for plaintext
     */
    void guardEncryption(List<Catalog.Entry> uploads) throws IOException {
        if (wantsPlaintext) {
            return;
        }
        boolean encrypted = store.children("", ENCRYPTED.substring(0, ENCRYPTED.length() - 1))
                .contains(ENCRYPTED);
        if (!encrypted
                && (key != null
                        || uploads.stream().anyMatch(entry -> entry.upload().keyId() != 0))) {
            storeForChange().put(ENCRYPTED, new byte[0]);
            encrypted = true;
        }
        if (encrypted && key == null) {
            throw new IOException("the archive is encrypted; pass its key with --backup-key-file, or upload plaintext"
                    + " on purpose with --backup-key-file=" + NO_KEY);
        }
    }

    /** Writes the records in parts of about {@code partBytes}, so that neither memory nor local disk limits their size. */
    void write(Upload upload, Header header, Body content, int partBytes, Sink sink) throws IOException {
        BackupRecord.Cursor records = content.records;
        ByteBuffer body = encode(content.digests);
        int number = 0;
        for (BackupRecord record = records.next(); record != null; record = records.next()) {
            byte[] stamp = record.stamp().encode();
            int bytes = RECORD_HEADER_BYTES + stamp.length + record.key().length + record.value().length;
            if (body.position() > DIGESTS_BYTES && bytes > partBytes - body.position()) {
                Part part = new Part(upload, number++, false);
                sink.put(part.name(), encode(part, header, body.flip()));
                body.clear().position(DIGESTS_BYTES);
            }
            if (bytes > body.remaining()) {
                body = ByteBuffer.allocate(Math.max(body.position() + bytes, Math.min(partBytes, 4 * body.capacity())))
                        .put(body.flip());
            }
            body.put((byte) KINDS.indexOf(record.kind()))
                    .putLong(record.revision())
                    .putInt(record.sub());
            body.put((byte) stamp.length).put(stamp);
            body.putInt(record.key().length)
                    .put(record.key())
                    .putInt(record.value().length)
                    .put(record.value());
        }
        Part part = new Part(upload, number, true);
        sink.put(part.name(), encode(part, header, body.flip()));
    }

    /** Returns the bytes that a file must start with. */
    private static byte[] prefix(Part part) {
        byte[] name = part.name().getBytes(StandardCharsets.US_ASCII);
        return ByteBuffer.allocate(MAGIC.length + 2 + name.length)
                .put(MAGIC)
                .put(VERSION)
                .put((byte) name.length)
                .put(name)
                .array();
    }

    private static ByteBuffer encode(Digests digests) {
        KvHash hash = digests.hash == null ? new KvHash(0, 0, 0) : digests.hash;
        return ByteBuffer.allocate(DIGESTS_BYTES)
                .putInt(digests.from)
                .putInt(digests.to)
                .putLong(hash.revision())
                .putLong(hash.compactedRevision())
                .putInt(hash.hash());
    }

    private byte[] encode(Part part, Header header, ByteBuffer records) throws IOException {
        byte[] prefix = prefix(part);
        ByteBuffer head = ByteBuffer.allocate(prefix.length + HEADER_BYTES + 2 * Long.BYTES * header.epochs.size());
        head.put(prefix).putLong(header.compactedRevision).putInt(header.epochs.size());
        header.epochs.forEach(epoch -> head.putLong(epoch.id()).putLong(epoch.index()));
        ByteBuffer body = records;
        if (key != null) {
            ByteArrayOutputStream encrypted =
                    new ByteArrayOutputStream(records.remaining() + records.remaining() / 512 + 128);
            key.encrypt(head.array(), records, encrypted);
            body = ByteBuffer.wrap(encrypted.toByteArray());
        }
        ByteBuffer file = ByteBuffer.allocate(head.capacity() + body.remaining() + Integer.BYTES)
                .put(head.array())
                .put(body);
        return file.putInt(checksum(file.array())).array();
    }

    /** Covers all but the last four bytes, which hold it. */
    private static int checksum(byte[] file) {
        CRC32C crc = new CRC32C();
        crc.update(file, 0, file.length - Integer.BYTES);
        return (int) crc.getValue();
    }

    /** Downloads a file and verifies its checksum, which needs no key. */
    Content read(Part part) throws IOException {
        byte[] prefix = prefix(part);
        byte[] file;
        try (InputStream in = store.open(part.name())) {
            byte[] found = in.readNBytes(prefix.length);
            if (found.length > MAGIC.length && found[MAGIC.length] == OLD_VERSION) {
                prefix[MAGIC.length] = OLD_VERSION;
            }
            checkPrefix(part, prefix, found); // first, because another file may have any size
            file = new SequenceInputStream(new ByteArrayInputStream(prefix), in).readAllBytes();
        } catch (NoSuchFileException e) {
            throw (IOException) new DamagedFileException(part, "is missing").initCause(e);
        }
        ByteBuffer in = ByteBuffer.wrap(file, prefix.length, file.length - prefix.length);
        if (in.remaining() < HEADER_BYTES + DIGESTS_BYTES + Integer.BYTES
                || checksum(file) != in.getInt(file.length - Integer.BYTES)) {
            throw new DamagedFileException(part, "is truncated or altered: its checksum does not match");
        }
        long compactedRevision = in.limit(file.length - Integer.BYTES).getLong();
        Digests oldDigests = prefix[MAGIC.length] == OLD_VERSION
                ? new Digests(HistoryDigest.NONE, HistoryDigest.NONE, readHash(in))
                : null;
        int count = in.getInt();
        if (count < 1 || count > in.remaining() / (2 * Long.BYTES)) {
            throw new DamagedFileException(part, "is malformed");
        }
        List<Timeline.Start> epochs = Stream.generate(() -> new Timeline.Start(in.getLong(), in.getLong()))
                .limit(count)
                .toList();
        Header header = new Header(compactedRevision, epochs);
        return new Content(part, header, oldDigests, Arrays.copyOf(file, in.position()), in);
    }

    private static @Nullable KvHash readHash(ByteBuffer in) {
        long revision = in.getLong();
        long compactedRevision = in.getLong();
        int hash = in.getInt();
        return revision == 0 ? null : new KvHash(hash, compactedRevision, revision);
    }

    private static void checkPrefix(Part part, byte[] expected, byte[] found) throws DamagedFileException {
        int offset = Arrays.mismatch(expected, found);
        if (offset == found.length) {
            throw new DamagedFileException(part, "is truncated");
        } else if (offset == MAGIC.length) {
            throw new DamagedFileException(
                    part, "is altered, or from a newer release: it has format " + Byte.toUnsignedInt(found[offset]));
        } else if (offset >= 0) {
            throw new DamagedFileException(
                    part,
                    offset < MAGIC.length ? "is not a backup file" : "is altered, or the copy of another backup file");
        }
    }

    /**
     * Marks a branch as abandoned, so that a restore uses it only on request. A further upload to the branch cancels
     * the mark.
     */
    public void abandon(Branch branch) throws IOException {
        storeForChange().put(branch.entries().getLast().lastPart().name() + ABANDONED, new byte[0]);
    }

    List<List<String>> readVoters(ClusterRecord record) throws IOException {
        try (InputStream in = store.open(record.name())) {
            byte[] content = in.readNBytes(MAX_RECORD_BYTES);
            if (ClusterRecord.checksum(content) != record.votersChecksum()) {
                throw new IOException("the file " + record.name() + " is damaged; move it out of the archive");
            }
            return new String(content, StandardCharsets.UTF_8)
                    .lines()
                    .map(line -> List.of(line.split(",", -1)))
                    .toList();
        }
    }

    /**
     * If a key is configured, an unencrypted file is accepted only if {@link #NO_KEY} is among the old keys, because
     * anybody could have written the file.
     */
    boolean canRead(Upload upload) {
        return keys.containsKey(upload.keyId());
    }

    void requireKey(Upload upload) throws IOException {
        if (!canRead(upload)) {
            String problem = key == null
                    ? "is encrypted; pass its key with --backup-key-file"
                    : upload.keyId() == 0
                            ? "is not encrypted; to accept unencrypted files, add --backup-old-key-files=" + NO_KEY
                            : ("is encrypted with another key (key ID %08x, not %08x); add the file of that key to"
                                            + " --backup-old-key-files%s")
                                    .formatted(upload.keyId(), keyId(), key.isText() ? "" : NOT_TEXT_ADVICE);
            throw new IOException("the backup of " + upload.describe() + " " + problem);
        }
    }

    Body decrypt(Content content) throws IOException {
        requireKey(content.part.upload());
        ArchiveKey used = keys.get(content.part.upload().keyId());
        ByteBuffer body = used == null ? content.body : used.decrypt(content.headerBytes, content.body);
        if (body == null) {
            throw new DamagedFileException(content.part, "is altered: it cannot be decrypted");
        }
        if (content.oldDigests == null && body.remaining() < DIGESTS_BYTES) {
            throw new DamagedFileException(content.part, "is malformed");
        }
        Digests digests = content.oldDigests == null
                ? new Digests(body.getInt(), body.getInt(), readHash(body))
                : content.oldDigests;
        return new Body(digests, () -> {
            try {
                return body.hasRemaining() ? readRecord(body) : null;
            } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException _) {
                throw new DamagedFileException(content.part, "is malformed");
            }
        });
    }

    private static BackupRecord readRecord(ByteBuffer in) {
        return new BackupRecord(
                KINDS.get(in.get()),
                in.getLong(),
                in.getInt(),
                Stamp.decode(bytes(in, Byte.toUnsignedInt(in.get()))),
                bytes(in, in.getInt()),
                bytes(in, in.getInt()));
    }

    private static byte[] bytes(ByteBuffer in, int length) {
        byte[] bytes = new byte[Objects.checkIndex(length, in.remaining() + 1)];
        in.get(bytes);
        return bytes;
    }

    @Override
    public void close() {
        store.close();
    }
}
