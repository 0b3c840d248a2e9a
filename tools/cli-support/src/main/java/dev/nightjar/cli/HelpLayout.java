/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Layout;
import picocli.CommandLine.IHelpSectionRenderer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/**
 * The layout of all help texts: synopsis, description, commands, options and footer.
 *
 * <p>Options that a command inherits from the root are listed only there. Options without a description are parsed and
 * completed, but not listed.
 */
public final class HelpLayout {
    private static final int WIDTH_COLUMNS = 100;
    private static final int OPTION_NAME_COLUMNS = 34;

    private HelpLayout() {}

    /** Applies the layout to a command and to the subcommands that are registered so far. */
    public static void install(CommandLine line) {
        UsageMessageSpec usage = line.getCommandSpec().usageMessage();
        usage.width(WIDTH_COLUMNS).longOptionsMaxWidth(OPTION_NAME_COLUMNS);
        Map<String, IHelpSectionRenderer> sections = new LinkedHashMap<>();
        sections.put(UsageMessageSpec.SECTION_KEY_SYNOPSIS, help -> help.synopsisHeading() + synopsis(help));
        sections.put(UsageMessageSpec.SECTION_KEY_DESCRIPTION, Help::description);
        sections.put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, help -> titled("Commands", help.commandList()));
        sections.put(UsageMessageSpec.SECTION_KEY_OPTION_LIST, help -> titled("Options", options(help)));
        sections.put(UsageMessageSpec.SECTION_KEY_FOOTER, HelpLayout::footer);
        usage.sectionMap(sections).sectionKeys(List.copyOf(sections.keySet()));
        line.getSubcommands().values().forEach(HelpLayout::install);
    }

    private static String titled(String title, String body) {
        return body.isEmpty() ? "" : "\n" + title + ":\n" + body;
    }

    /** Prints the labels of positional parameters as they are, because a label can describe several arguments. */
    private static String synopsis(Help help) {
        CommandSpec command = help.commandSpec();
        String[] custom = command.usageMessage().customSynopsis();
        if (custom.length > 0) {
            return String.join("\n" + " ".repeat(help.synopsisHeadingLength()), custom) + "\n";
        }
        String operands = command.positionalParameters().stream()
                .filter(parameter -> !parameter.hidden())
                .map(parameter -> " " + parameter.paramLabel())
                .collect(Collectors.joining());
        return command.qualifiedName() + " [OPTION...]" + (command.subcommands().isEmpty() ? operands : " COMMAND")
                + "\n";
    }

    private static String options(Help help) {
        List<OptionSpec> options = help.commandSpec().options().stream()
                .filter(option -> !option.hidden() && option.description().length > 0 && !isGlobal(option))
                .sorted(Comparator.comparing(OptionSpec::longestName))
                .toList();
        Layout layout = help.createDefaultLayout(options, List.of(), help.colorScheme());
        layout.addAllOptions(options, help.createDefaultParamLabelRenderer());
        return layout.toString();
    }

    private static String footer(Help help) {
        CommandSpec command = help.commandSpec();
        String footer = help.footer();
        if (!command.subcommands().isEmpty()) {
            footer += "Run '" + command.qualifiedName() + " COMMAND --help' for the usage of a command.\n";
        }
        if (command.options().stream().anyMatch(HelpLayout::isGlobal)) {
            footer += "Run '" + command.root().qualifiedName() + " --help' for the global options.\n";
        }
        return footer.isEmpty() ? "" : "\n" + footer;
    }

    private static boolean isGlobal(OptionSpec option) {
        OptionSpec ofRoot = option.command().root().findOption(option.longestName());
        return option.inherited()
                && !option.usageHelp()
                && ofRoot != null
                && ofRoot.scopeType() == CommandLine.ScopeType.INHERIT;
    }
}
