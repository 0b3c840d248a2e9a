/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Locale;

/** The values of {@code --write-out} and the kinds of response that each supports. */
public enum OutputFormat {
    SIMPLE,
    FIELDS,
    JSON,
    PROTOBUF,
    TABLE;

    /** The names of the formats, for shell completion. */
    public static final class Names implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return Arrays.stream(values()).map(OutputFormat::label).iterator();
        }
    }

    /**
     * Returns the format with the given name.
     *
     * @throws CtlException if the name is unknown
     */
    public static OutputFormat of(String name) {
        for (OutputFormat format : values()) {
            if (format.label().equals(name)) {
                return format;
            }
        }
        throw new CtlException(ExitCode.UNSUPPORTED, "unsupported output format");
    }

    /**
     * Returns a printer for one kind of response.
     *
     * @param hex whether to print keys, values and IDs in hexadecimal, where the format allows it
     * @throws CtlException if this format does not support the kind
     */
    public Printer printer(Printer.Kind kind, Output output, boolean hex) {
        if (!supports(kind)) {
            throw new CtlException(ExitCode.UNSUPPORTED, label() + " not supported as output format");
        }
        return switch (this) {
            case SIMPLE ->
                kind == Printer.Kind.WATCHERS || kind == Printer.Kind.USAGE
                        ? new TablePrinter(output)
                        : new SimplePrinter(output, hex, false);
            case FIELDS -> new FieldsPrinter(output, hex);
            case JSON -> new JsonPrinter(output, hex);
            case PROTOBUF -> new ProtobufPrinter(output);
            case TABLE -> new TablePrinter(output);
        };
    }

    private boolean supports(Printer.Kind kind) {
        return switch (kind) {
            case KV, LEASE, ALARM, ROLE -> this != TABLE;
            case USER, CLUSTER_CHANGE, STANDBY -> this != TABLE && this != FIELDS;
            case LISTING -> this == SIMPLE || this == JSON;
            case SUBSCRIPTION -> this != TABLE && this != PROTOBUF;
            case MEMBER_LIST, WATCHERS -> true;
            case USAGE -> this != FIELDS;
            case ENDPOINT -> this != PROTOBUF;
        };
    }

    private String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
