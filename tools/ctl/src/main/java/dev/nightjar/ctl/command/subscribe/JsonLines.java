/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Locale;

/**
 * Writes the input of a program: one line for each transaction, and for each step of a snapshot. Every line has a
 * {@code type} and an array {@code events}. A transaction may exceed the heap, so it is streamed. Not thread-safe.
 */
final class JsonLines implements Batch.Visitor {
    private final OutputStream output;
    private final boolean keysOnly;

    /** The revision of the transaction whose line is still open, or 0. */
    private long openRevision;

    JsonLines(OutputStream output, boolean keysOnly) {
        this.output = output;
        this.keysOnly = keysOnly;
    }

    @Override
    public void visit(SubscribeResponse response) throws IOException {
        StringBuilder json = new StringBuilder();
        switch (response.getKindCase()) {
            case RESET ->
                json.append("{\"type\":\"reset\",\"reason\":\"")
                        .append(response.getReset().getReason().name().toLowerCase(Locale.ROOT))
                        .append("\",\"events\":[]}\n");
            case SNAPSHOT -> {
                json.append("{\"type\":\"snapshot\",\"events\":[");
                String separator = "";
                for (KeyValue entry : response.getSnapshot().getKvsList()) {
                    event(Event.newBuilder().setKv(entry).build(), json.append(separator));
                    separator = ",";
                }
                json.append("]}\n");
            }
            case SYNCED ->
                json.append("{\"type\":\"synced\",\"revision\":")
                        .append(response.getResumeRevision())
                        .append(",\"events\":[]}\n");
            case CHANGES -> changes(response, json);
            case BOOKMARK, KIND_NOT_SET -> {}
        }
        drain(json);
    }

    private void changes(SubscribeResponse response, StringBuilder json) throws IOException {
        for (Event event : response.getChanges().getEventsList()) {
            long revision = event.getKv().getModRevision();
            if (revision == openRevision) {
                json.append(',');
            } else {
                endTransaction(json);
                json.append("{\"type\":\"transaction\",\"revision\":")
                        .append(revision)
                        .append(",\"events\":[");
                openRevision = revision;
            }
            event(event, json);
        }
        if (Position.after(response) != null) {
            endTransaction(json);
        }
    }

    private void endTransaction(StringBuilder json) {
        if (openRevision != 0) {
            json.append("]}\n");
            openRevision = 0;
        }
    }

    private void event(Event event, StringBuilder json) throws IOException {
        boolean put = event.getType() == Event.Type.PUT;
        json.append(put ? "{\"type\":\"put\"," : "{\"type\":\"delete\",");
        bytes("key", event.getKv().getKey(), json);
        if (put) {
            entry(event.getKv(), json.append(','));
        }
        if (event.hasPrevKv()) {
            entry(event.getPrevKv(), json.append(",\"previous\":{"));
            json.append('}');
        }
        drain(json.append('}'));
    }

    private void entry(KeyValue entry, StringBuilder json) {
        if (!keysOnly) {
            bytes("value", entry.getValue(), json);
            json.append(',');
        }
        json.append("\"create_revision\":").append(entry.getCreateRevision());
        json.append(",\"mod_revision\":").append(entry.getModRevision());
        json.append(",\"version\":").append(entry.getVersion());
        if (entry.getLease() != 0) { // as text, because many parsers round numbers of this size
            json.append(",\"lease\":\"")
                    .append(HexFormat.of().toHexDigits(entry.getLease()))
                    .append('"');
        }
    }

    private static void bytes(String name, ByteString bytes, StringBuilder json) {
        json.append('"').append(name);
        if (bytes.isValidUtf8()) {
            escape(bytes.toStringUtf8(), json.append("\":\""));
        } else {
            json.append("_base64\":\"").append(Base64.getEncoder().encodeToString(bytes.toByteArray()));
        }
        json.append('"');
    }

    /** Also escapes what only some languages take for the end of a line. */
    private static void escape(String text, StringBuilder json) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '"', '\\' -> json.append('\\').append(c);
                case '\n' -> json.append("\\n");
                case '\r' -> json.append("\\r");
                case '\t' -> json.append("\\t");
                default -> {
                    if (Character.isISOControl(c) || c == 0x2028 || c == 0x2029) {
                        json.append("\\u").append(HexFormat.of().toHexDigits(c));
                    } else {
                        json.append(c);
                    }
                }
            }
        }
    }

    private void drain(StringBuilder json) throws IOException {
        output.write(json.toString().getBytes(UTF_8));
        json.setLength(0);
    }
}
