/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/**
 * Generates {@code configuration.md} and checks that it is current. {@code -Dnightjar.write.docs=true} updates the
 * file.
 */
class ConfigurationPageTest {
    private static final Path PAGE = Path.of("../..", "docs", "reference", "configuration.md");

    @Test
    void reference_page_is_up_to_date() throws IOException {
        if (Boolean.getBoolean("nightjar.write.docs")) {
            Files.writeString(PAGE, page());
        }
        assertThat(Files.readString(PAGE))
                .as("the page is out of date: run ./mvnw -pl server/config -am test -Dnightjar.write.docs=true")
                .isEqualTo(page());
    }

    @Test
    void help_lists_each_flag_once() {
        for (Flag<?> flag : Flags.ALL) {
            assertThat(Usage.flags())
                    .containsOnlyOnce("  --" + flag.name() + (flag.defaultText().isEmpty() ? "\n" : " '"));
        }
    }

    @Test
    void every_default_can_be_parsed() throws ConfigException {
        for (Flag<?> flag : Flags.ALL) {
            assertThat(flag.type().parse(flag.defaultText())).as(flag.name()).isNotNull();
        }
    }

    private static String page() {
        StringBuilder out = new StringBuilder("""
            # Configuration

            <!-- Generated from server/config/Flags.java by ConfigurationPageTest. Do not edit. -->

            Nightjar accepts the flags, environment variables and configuration files of etcd 3.7, so an existing `etcd`
            command line also works for `nightjar`. A setting is empty unless its default is given below.

            **Flags** are written as `--flag=value` or `--flag value`, with one or two dashes. Boolean flags are written as
            `--flag` or `--flag=false`. If a flag is repeated, the last value wins.

            **Environment variables** are named after the flags: the prefix `ETCD_` or `NIGHTJAR_`, then the flag name in upper
            case with underscores. `NIGHTJAR_` takes precedence. Setting both a flag and its variable is an error.

            **A configuration file** (`--config-file`) is one YAML or JSON document of up to 1 MiB. Each key is the name of a flag, or etcd's file
            key that is given below, in which a dot separates nested mappings. Flags and variables add to the file. The start fails
            if a setting has two different values, or is in another place or spelling, such as `backup_url`. An unknown key causes a
            warning, and a key without a value is ignored. Durations are written as in flags, or as a number of nanoseconds.
            Numbers may use any YAML notation for a whole number, such as `8.589934592e+09`. Keys are case-insensitive,
            and anchors and merge keys are resolved.

            ```yaml
            name: one
            data-dir: /var/lib/nightjar
            listen-client-urls: https://0.0.0.0:2379
            advertise-client-urls: https://one.example.com:2379
            client-transport-security:
              cert-file: /etc/nightjar/one.crt
              key-file: /etc/nightjar/one.key
            ```

            The server exits with code 2 if a flag is unknown or cannot be parsed, and with code 1 if the settings are invalid.

            A *duration* uses Go syntax or days, such as `300ms`, `2h45m` or `7d`. A *URL list* is comma-separated; each URL is
            `http://host:port` or `unix://path`, or `https://host:port` or `unixs://path` for TLS. A port that is listed with both
            `http` and `https` accepts both.
            """);
        for (Flag.Section section : Flag.Section.values()) {
            out.append("\n## ").append(section.title()).append("\n\n");
            Flags.in(section).forEach(flag -> out.append(item(flag)));
        }
        return out.append("\n## Ignored flags\n\nThese flags of older etcd versions are ignored with a warning: `--")
                .append(Flags.IGNORED.stream().sorted().collect(Collectors.joining("`, `--")))
                .append("`.\n")
                .toString();
    }

    private static String item(Flag<?> flag) {
        String variable = EnvironmentVariables.isSettable(flag) ? ", `" + flag.variable("ETCD_") + "`" : "";
        String defaultValue = flag.defaultText().isEmpty() ? "" : ", default `" + flag.defaultText() + "`";
        String key = flag.key().contains(".") ? " File key: `" + flag.key() + "`." : "";
        return "- **`--%s`**%s (%s%s):\n  %s%s\n"
                .formatted(
                        flag.name(),
                        variable,
                        flag.type().label().replace("|", " or "),
                        defaultValue,
                        flag.help().replace("*", "`*`"),
                        key);
    }
}
