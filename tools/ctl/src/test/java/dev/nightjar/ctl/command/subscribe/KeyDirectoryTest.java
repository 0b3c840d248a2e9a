/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@DisabledOnOs(OS.WINDOWS)
class KeyDirectoryTest {
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();
    private final Path outside;
    private final Path root;
    private KeyDirectory directory;
    private long revision = 1;

    KeyDirectoryTest(@TempDir Path temporary) throws IOException {
        outside = Files.createDirectory(temporary.resolve("outside"));
        root = temporary.resolve("into");
        directory = open("0600");
        directory.resume(Position.NONE);
    }

    @AfterEach
    void close() throws IOException {
        directory.close();
        assertThat(outside).isEmptyDirectory();
    }

    private KeyDirectory open(String mode) throws IOException {
        var stream = new PrintStream(errors, true, UTF_8);
        var console = new Console(
                Map.of(), InputStream.nullInputStream(), stream, stream, () -> 0, _ -> {}, () -> null, _ -> {});
        return KeyDirectory.open(root, ByteString.EMPTY, FileModes.parse(mode), console);
    }

    private Position restart(String mode) throws IOException {
        directory.close();
        directory = open(mode);
        return directory.resume(new Position(1, "t1"));
    }

    /** Returns whether the program would run. */
    private boolean apply(SubscribeResponse... responses) throws IOException {
        try (Spool spool = new Spool(outside)) {
            for (SubscribeResponse response : responses) {
                response.writeDelimitedTo(spool.output());
            }
            directory.apply(new Batch(spool, Objects.requireNonNull(Position.after(responses[responses.length - 1]))));
        }
        boolean changed = directory.isUnacknowledged();
        directory.acknowledge();
        return changed;
    }

    private boolean snapshot(Map<String, String> entries) throws IOException {
        return apply(Responses.reset(), Responses.snapshot(entries), Responses.synced(++revision));
    }

    private boolean put(String key, String value) throws IOException {
        revision++;
        return apply(Responses.changes(revision, Responses.put(revision, key, value)));
    }

    private boolean delete(String key) throws IOException {
        revision++;
        return apply(Responses.changes(revision, Responses.delete(revision, key)));
    }

    /** Fails on a dangling link or an empty directory. */
    private static Map<String, String> read(Path top) throws IOException {
        Map<String, String> files = new TreeMap<>();
        Entries.walk(top, (entry, attributes) -> {
            Path name = top.relativize(entry);
            if (name.startsWith(FileNames.DATA) || name.startsWith(FileNames.PRIVATE) || entry.equals(top)) {
                return;
            }
            if (attributes.isDirectory()) {
                assertThat(entry).isNotEmptyDirectory();
            } else {
                files.put(name.toString(), Files.readString(entry));
            }
        });
        return files;
    }

    private Path data() throws IOException {
        return root.resolve(FileNames.DATA).toRealPath();
    }

    @Test
    @Tag("full")
    void files_depend_only_on_the_keys_and_the_program_runs_only_if_they_change() throws IOException {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        List<String> keys = List.of("a", "a/a", "a/b", "a/a/a", "a/a/b", "b", "b/a/a", "c");
        Map<String, String> store = new TreeMap<>();
        Map<String, String> before = Map.of();
        assertThat(snapshot(store)).isFalse();
        for (int step = 0; step < 200; step++) {
            List<SubscribeResponse> batch = new ArrayList<>();
            for (int i = random.nextInt(4); i >= 0; i--) {
                String key = keys.get(random.nextInt(keys.size()));
                revision++;
                if (random.nextInt(12) == 0) {
                    store.remove(key);
                    batch.addAll(List.of(Responses.reset(), Responses.snapshot(store), Responses.synced(revision)));
                } else if (random.nextBoolean()) {
                    store.remove(key);
                    batch.add(Responses.changes(revision, Responses.delete(revision, key)));
                } else {
                    String value = "v" + random.nextInt(2);
                    store.put(key, value);
                    batch.add(Responses.changes(revision, Responses.put(revision, key, value)));
                }
            }
            boolean ran = apply(batch.toArray(SubscribeResponse[]::new));

            Map<String, String> expected = new TreeMap<>(store);
            expected.keySet().removeIf(key -> store.keySet().stream().anyMatch(other -> other.startsWith(key + "/")));
            assertThat(read(root)).as("step %d", step).isEqualTo(expected).isEqualTo(read(data()));
            assertThat(ran).as("step %d", step).isEqualTo(!expected.equals(before));
            before = expected;
            if (random.nextInt(8) == 0) {
                assertThat(restart("0600").revision()).as("step %d", step).isEqualTo(revision);
            }
        }
        assertThat(errors.toString(UTF_8).lines())
                .isNotEmpty()
                .allMatch(line -> line.endsWith("need a directory of this name"));
    }

    @Test
    @Tag("full")
    void keys_that_cannot_be_files_are_reported() throws IOException {
        snapshot(Map.of("good", "1"));
        List<String> keys = List.of(
                "",
                "..",
                "../outside/x",
                "a/../../outside/x",
                outside + "/x",
                "a//b",
                "a/",
                "./a",
                "a\0b",
                "x".repeat(256),
                "x/".repeat(32) + "x",
                ("x".repeat(224) + "/").repeat(4) + "x",
                "a" + RawText.raw(0xff),
                "..data",
                "..data/good",
                "..nightjar/lock");
        for (String key : keys) {
            assertThat(put(key, "bad")).as(key).isFalse();
        }

        assertThat(errors.toString(UTF_8).lines())
                .hasSameSizeAs(keys)
                .allMatch(line -> line.contains(" has no file: "));
        assertThat(read(root)).isEqualTo(Map.of("good", "1"));
        assertThat(put("x".repeat(255), "")).isTrue();
        assertThat(put(("y".repeat(27) + "/").repeat(31) + "y".repeat(32), "")).isTrue();
    }

    @Test
    void entries_of_others_are_neither_replaced_nor_followed_nor_deleted() throws IOException {
        Files.writeString(root.resolve("mine"), "kept");
        Files.createSymbolicLink(root.resolve("link"), outside);
        Files.createDirectory(root.resolve("existing"));
        snapshot(Map.of("mine", "1", "link/x", "2", "existing/x", "3", "new/x", "4"));
        Files.writeString(root.resolve("new/mine"), "kept");
        assertThat(errors.toString(UTF_8).lines()).hasSize(2).allMatch(line -> line.contains("is in the way"));

        delete("mine");
        delete("existing/x");
        snapshot(Map.of());

        assertThat(root.resolve("mine")).hasContent("kept");
        assertThat(root.resolve("new/mine")).hasContent("kept");
        assertThat(root.resolve("link")).isSymbolicLink();
        assertThat(root.resolve("existing")).isEmptyDirectory();
    }

    @Test
    void entries_planted_in_a_generation_are_moved_away() throws IOException {
        snapshot(Map.of("a", "1"));
        directory.prepareSpare();
        Files.createSymbolicLink(data().resolve("link"), outside);
        Files.writeString(data().resolve("mine"), "kept");
        put("link/x", "1");
        put("link/y", "2");

        assertThat(restart("0600")).isEqualTo(Position.NONE);
        snapshot(Map.of("a", "1"));
        directory.prepareSpare();

        assertThat(read(data())).isEqualTo(Map.of("a", "1"));
        try (Stream<Path> found = Files.walk(root.resolve("..nightjar/lost+found"))) {
            assertThat(found.map(path -> String.valueOf(path.getFileName()))).contains("link", "mine");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"edited", "deleted", "unlinked", "opened", "unpublished"})
    void drift_is_repaired_at_the_start(String drift) throws IOException {
        Map<String, String> store = Map.of("a/b", "1", "c", "2");
        snapshot(store);
        directory.prepareSpare();
        Path file = root.resolve("a/b");
        switch (drift) {
            case "edited" -> Files.writeString(file, "7");
            case "deleted" -> Files.delete(file.toRealPath());
            case "unlinked" -> Files.delete(file);
            case "opened" -> Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-rw-rw-"));
            default -> Files.delete(root.resolve(FileNames.DATA));
        }

        assertThat(restart("0600").isNone() ? snapshot(store) : directory.isUnacknowledged())
                .isTrue();
        put("c", "2");
        assertThat(read(root)).isEqualTo(store);
        assertThat(mode(file)).isEqualTo("rw-------");
        assertThat(root.resolve("..nightjar/lost+found")).doesNotExist();
    }

    @Test
    void change_is_published_even_if_somebody_has_made_it_in_the_other_generation() throws IOException {
        snapshot(Map.of("a", "1", "b", "1"));
        directory.prepareSpare();
        Files.delete(data().resolve("a"));
        put("b", "2");

        assertThat(delete("a")).isTrue();
        assertThat(read(data())).isEqualTo(Map.of("b", "2"));
    }

    @Test
    void temporary_file_that_a_kill_has_left_is_harmless() throws IOException {
        snapshot(Map.of("a", "1"));
        Files.createFile(data().resolveSibling("next"));
        put("a", "2");
        put("a", "3");

        assertThat(read(root)).isEqualTo(Map.of("a", "3"));
    }

    private static String mode(Path path) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
    }

    @Test
    void mode_applies_to_every_directory_on_the_way_to_a_file() throws IOException {
        snapshot(Map.of("a/b", "1"));
        assertThat(List.of(mode(root), mode(root.resolve("a")), mode(data()))).containsOnly("rwx------");

        assertThat(restart("0640")).isEqualTo(Position.NONE);
        snapshot(Map.of("a/b", "1"));

        assertThat(mode(root.resolve("a/b"))).isEqualTo("rw-r-----");
        for (String path : List.of("", "a", "..nightjar", "..data", "..data/..", "..data/a")) {
            assertThat(mode(root.resolve(path))).as(path).isEqualTo("rwxr-x---");
        }
    }

    @Test
    void change_leaves_other_files_and_open_files_alone_and_an_old_path_fails() throws IOException {
        snapshot(Map.of("a", "1", "b", "1"));
        directory.prepareSpare();
        Path old = data();
        Object touched = Files.getAttribute(root.resolve("b"), "unix:ctime");
        try (InputStream open = Files.newInputStream(root.resolve("a"))) {
            put("a", "2");
            assertThat(old.resolve("a")).hasContent("1");
            put("a", "3");

            assertThat(old).doesNotExist();
            assertThat(open).hasContent("1");
        }
        assertThat(Files.getAttribute(root.resolve("b"), "unix:ctime")).isEqualTo(touched);
    }

    @Test
    void kill_after_the_swap_leaves_the_program_due_and_a_replay_does_not_go_back() throws IOException {
        snapshot(Map.of("a", "1"));
        put("a", "2");
        try (Spool spool = new Spool(outside)) {
            Responses.changes(4, Responses.put(4, "a", "3")).writeDelimitedTo(spool.output());
            directory.apply(new Batch(spool, new Position(4, "t4")));
        }

        assertThat(restart("0600").revision()).isEqualTo(4);
        assertThat(apply(Responses.changes(3, Responses.put(3, "a", "2")))).isTrue();
        assertThat(directory.isAheadOf(new Position(3, "t3"))).isTrue();
        assertThat(root.resolve("a")).hasContent("3");
    }
}
