/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.commonmark.ext.gfm.tables.TableCell;
import org.commonmark.ext.gfm.tables.TablesExtension;
import org.commonmark.ext.heading.anchor.IdGenerator;
import org.commonmark.node.Code;
import org.commonmark.node.Heading;
import org.commonmark.node.Image;
import org.commonmark.node.Link;
import org.commonmark.node.Node;
import org.commonmark.node.Text;
import org.commonmark.parser.Parser;
import org.junit.jupiter.api.Test;

/** Checks the Markdown files as GitHub shows them, and the size of the manual. */
class ManualTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final Path DOCS = ROOT.resolve("docs");
    private static final Path INDEX = DOCS.resolve("README.md");
    private static final Set<String> GENERATED_DIRECTORIES =
            Set.of(".git", ".build", "target", "node_modules", "results");
    private static final int MAX_PAGES = 60;
    private static final int MAX_WORDS = 72_000;
    private static final int MAX_WORDS_IN_CELL = 30;

    private final Map<Path, Node> documents = parseAll();

    @Test
    void links_lead_to_existing_files_and_headings() {
        List<String> broken = new ArrayList<>();
        documents.forEach((file, document) -> links(document)
                .filter(link -> !exists(file, link))
                .forEach(link -> broken.add(ROOT.relativize(file) + ": " + link)));

        assertThat(broken).isEmpty();
    }

    @Test
    void index_links_to_every_page() {
        assertThat(links(document(INDEX)).map(link -> target(INDEX, link)))
                .containsAll(pages().filter(page -> !page.equals(INDEX)).toList());
    }

    @Test
    void manual_stays_within_its_size() {
        assertThat(pages()).hasSizeBetween(1, MAX_PAGES);
        assertThat(pages().mapToInt(page -> words(read(page))).sum()).isLessThanOrEqualTo(MAX_WORDS);
    }

    @Test
    void no_table_cell_is_a_paragraph() {
        assertThat(pages().flatMap(page -> descendants(document(page))
                        .filter(TableCell.class::isInstance)
                        .map(ManualTest::text)
                        .filter(text -> words(text) > MAX_WORDS_IN_CELL)
                        .map(text -> ROOT.relativize(page) + ": " + text)))
                .isEmpty();
    }

    private Stream<Path> pages() {
        return documents.keySet().stream().filter(file -> file.startsWith(DOCS));
    }

    private Node document(Path file) {
        return Objects.requireNonNull(documents.get(file));
    }

    private boolean exists(Path file, String link) {
        Path target = target(file, link);
        if (!target.startsWith(ROOT)) {
            return link.equals("../../security/advisories/new"); // a page of GitHub
        }
        Node document = documents.get(target);
        if (document == null || !link.contains("#")) {
            return Files.exists(target);
        }
        IdGenerator anchors = IdGenerator.builder().build();
        return descendants(document)
                .filter(Heading.class::isInstance)
                .anyMatch(heading -> link.endsWith("#" + anchors.generateId(text(heading))));
    }

    private static Path target(Path file, String link) {
        String path = link.replaceFirst("#.*", "");
        return path.isEmpty() ? file : file.resolveSibling(path).normalize();
    }

    /** Returns the relative destinations of all links and images. */
    private static Stream<String> links(Node document) {
        return descendants(document)
                .flatMap(node -> switch (node) {
                    case Link link -> Stream.of(link.getDestination());
                    case Image image -> Stream.of(image.getDestination());
                    default -> Stream.empty();
                })
                .filter(destination -> !destination.matches("[a-z]+:.*"));
    }

    private static String text(Node parent) {
        return descendants(parent)
                .map(node -> switch (node) {
                    case Text text -> text.getLiteral();
                    case Code code -> code.getLiteral();
                    default -> "";
                })
                .reduce("", String::concat);
    }

    private static int words(String text) {
        return text.strip().split("\\s+", -1).length;
    }

    private static Stream<Node> descendants(Node parent) {
        return Stream.iterate(parent.getFirstChild(), child -> child != null, Node::getNext)
                .flatMap(child -> Stream.concat(Stream.of(child), descendants(child)));
    }

    private static Map<Path, Node> parseAll() {
        Parser parser =
                Parser.builder().extensions(List.of(TablesExtension.create())).build();
        Map<Path, Node> documents = new TreeMap<>();
        try {
            Files.walkFileTree(ROOT, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
                    return GENERATED_DIRECTORIES.contains(String.valueOf(directory.getFileName()))
                            ? FileVisitResult.SKIP_SUBTREE
                            : FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    if (file.toString().endsWith(".md")) {
                        documents.put(file, parser.parse(read(file)));
                    }
                    return FileVisitResult.CONTINUE;
                }
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return documents;
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
