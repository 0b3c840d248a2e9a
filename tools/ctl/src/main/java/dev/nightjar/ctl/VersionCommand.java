/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Properties;
import picocli.CommandLine.Command;
import picocli.CommandLine.IVersionProvider;

/** The {@code version} command, which also provides the text of {@code --version}. */
@Command(name = "version", description = "Prints the client and API versions.")
final class VersionCommand extends CtlCommand implements IVersionProvider {

    private static final String API_VERSION = "3.7";
    private static final String PROPERTIES = "/dev/nightjar/ctl/version.properties";

    @Override
    protected void run(CommandContext context) {
        context.console().out().print(String.join("\n", getVersion()) + "\n");
    }

    @Override
    public String[] getVersion() {
        return new String[] {"nightjar ctl version: " + version(), "API version: " + API_VERSION};
    }

    private static String version() {
        try (InputStream in = VersionCommand.class.getResourceAsStream(PROPERTIES)) {
            Properties properties = new Properties();
            properties.load(in);
            return properties.getProperty("version", "unknown");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
