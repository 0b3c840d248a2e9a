/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Generates the completion script: the functions in {@code completion.sh}, and a table of one program's commands and
 * flags.
 *
 * <p>Picocli's generator is not used, because its script takes any word on the line for a command, such as the key in
 * {@code get status}, and cannot continue with another program's commands after {@code nightjar ctl}.
 */
final class CompletionScript {
    private CompletionScript() {}

    /** Returns the script for the executable whose name is the root command's without spaces. */
    static String generate(CommandSpec root) {
        String executable = root.name().replace(" ", "");
        StringBuilder table = new StringBuilder();
        appendRows(root, table);
        return functions() + "\n_" + executable + "_table() {\n  case $1 in\n" + table + "  esac\n}\n\n"
                + "complete -o default -F _nightjar_complete " + executable + "\n";
    }

    private static void appendRows(CommandSpec command, StringBuilder table) {
        List<OptionSpec> options =
                command.options().stream().filter(option -> !option.hidden()).toList();
        Stream<String> words = Stream.concat(
                command.subcommands().keySet().stream(),
                command.positionalParameters().stream().flatMap(CompletionScript::candidates));
        Stream<String> valueFlags = options.stream()
                .filter(option -> option.arity().min() > 0)
                .flatMap(option -> Stream.of(option.names()));
        table.append("    '%s') choices='%s' flags='%s' value_flags='%s' ;;\n"
                .formatted(
                        command.qualifiedName(),
                        join(words),
                        join(options.stream().map(OptionSpec::longestName)),
                        join(valueFlags)));
        for (OptionSpec option : options) {
            if (option.completionCandidates() != null) {
                for (String name : option.names()) {
                    table.append("    '%s %s') choices='%s' ;;\n"
                            .formatted(command.qualifiedName(), name, join(candidates(option))));
                }
            }
        }
        command.subcommands().values().forEach(subcommand -> appendRows(subcommand.getCommandSpec(), table));
    }

    private static Stream<String> candidates(ArgSpec argument) {
        Iterable<String> candidates = argument.completionCandidates();
        return candidates == null ? Stream.empty() : StreamSupport.stream(candidates.spliterator(), false);
    }

    private static String join(Stream<String> words) {
        return words.collect(Collectors.joining(" "));
    }

    private static String functions() {
        try (InputStream in = Objects.requireNonNull(CompletionScript.class.getResourceAsStream("completion.sh"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
