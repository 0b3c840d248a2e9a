/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual.guide;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.commonmark.node.AbstractVisitor;
import org.commonmark.node.FencedCodeBlock;
import org.commonmark.parser.Parser;

/**
 * A shell block of the manual: either a script, or a transcript, in which each command starts with {@code $} and may be
 * followed by its output.
 *
 * @param page the path below {@code docs}, without {@code .md}
 */
public record Block(String page, String text) {
    static final Path DOCS = Path.of("../../docs");

    private static final Set<String> LANGUAGES = Set.of("sh", "bash", "shell", "console");
    private static final String PROMPT = "$ ";
    private static final Pattern BEFORE_PROMPT = Pattern.compile("\n(?=\\$ )");
    private static final Pattern END_OF_COMMAND = Pattern.compile("(?<!\\\\|&&|\\|)\n");

    /**
     * Returns the only block of a page that equals or contains {@code excerpt}. Pass string literals without escapes,
     * because {@link GuideCoverageTest} looks for the calls in the sources.
     */
    public static Block block(String page, String excerpt) {
        List<Block> all = all(page);
        Block exact = new Block(page, excerpt);
        if (all.contains(exact)) {
            return exact;
        }
        List<Block> found =
                all.stream().filter(block -> block.text.contains(excerpt)).toList();
        assertThat(found).as("blocks of %s.md with <%s>", page, excerpt).hasSize(1);
        return found.getFirst();
    }

    static List<Block> all(String page) {
        List<Block> blocks = new ArrayList<>();
        try {
            String markdown = Files.readString(DOCS.resolve(page + ".md"));
            Parser.builder().build().parse(markdown).accept(new AbstractVisitor() {
                @Override
                public void visit(FencedCodeBlock code) {
                    if (LANGUAGES.contains(code.getInfo())) {
                        blocks.add(new Block(page, code.getLiteral().strip()));
                    }
                }
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return blocks;
    }

    /** Replaces a value that the reader has to fill in, such as a member ID. */
    Block with(String example, String value) {
        assertThat(text).contains(example);
        return new Block(page, text.replace(example, value));
    }

    boolean isTranscript() {
        return text.startsWith(PROMPT);
    }

    /** Splits this block into its commands. A script must have no compound commands or here-documents. */
    List<Block> commands() {
        return (isTranscript() ? BEFORE_PROMPT : END_OF_COMMAND)
                .splitAsStream(text)
                .map(command -> new Block(page, command))
                .toList();
    }

    /** Returns what the reader types, for a script or one command of a transcript. */
    String script() {
        return isTranscript() ? END_OF_COMMAND.split(text, 2)[0].substring(PROMPT.length()) : text;
    }

    /** Returns the output that one command of a transcript shows, or an empty string. */
    String shownOutput() {
        return isTranscript() ? text.substring(PROMPT.length() + script().length()) : "";
    }
}
