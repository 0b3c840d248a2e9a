/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The little JSON that {@link EndpointCodec} needs. This module is not shaded, so a JSON library would become a dependency
 * of every application. Malformed text causes an {@link IllegalArgumentException}.
 */
final class Json {
    /** Far deeper than the nesting of any real metadata, but not deep enough to overflow the stack. */
    static final int MAX_DEPTH = 100;

    private static final Pattern LITERAL =
            Pattern.compile("true|false|null|-?(?:0|[1-9]\\d*)(?:\\.\\d+)?(?:[eE][+-]?\\d+)?");

    private final String text;
    private int position;

    private Json(String text) {
        this.text = text;
    }

    /** Returns the members of an object in their order, with each value as JSON text. */
    static Map<String, String> members(String object) {
        Json json = new Json(object);
        Map<String, String> members = json.readObject(1);
        json.skipWhitespace();
        json.require(json.position == object.length());
        return members;
    }

    /** Returns the contents of a JSON string. */
    static String unquote(String string) {
        return new Json(string).readString();
    }

    static String quote(String contents) {
        StringBuilder string = new StringBuilder("\"");
        for (int i = 0; i < contents.length(); i++) {
            char c = contents.charAt(i);
            if (c < ' ') {
                string.append("\\u").append(HexFormat.of().toHexDigits(c));
            } else {
                string.append(c == '"' || c == '\\' ? "\\" : "").append(c);
            }
        }
        return string.append('"').toString();
    }

    /** Returns an object of strings, ordered by name. */
    static String object(Map<String, String> members) {
        StringJoiner object = new StringJoiner(",", "{", "}");
        new TreeMap<>(members).forEach((name, value) -> object.add(quote(name) + ":" + quote(value)));
        return object.toString();
    }

    private Map<String, String> readObject(int depth) {
        Map<String, String> members = new LinkedHashMap<>();
        require(accept('{'));
        if (!accept('}')) {
            do {
                String name = readString();
                require(accept(':'));
                members.put(name, readValue(depth));
            } while (accept(','));
            require(accept('}'));
        }
        return members;
    }

    private String readValue(int depth) {
        require(depth <= MAX_DEPTH);
        skipWhitespace();
        int start = position;
        if (text.startsWith("\"", start)) {
            var unused = readString();
        } else if (text.startsWith("{", start)) {
            var unused = readObject(depth + 1);
        } else if (accept('[')) {
            if (!accept(']')) {
                do {
                    var unused = readValue(depth + 1);
                } while (accept(','));
                require(accept(']'));
            }
        } else {
            Matcher literal = LITERAL.matcher(text).region(start, text.length());
            require(literal.lookingAt());
            position = literal.end();
        }
        return text.substring(start, position);
    }

    private String readString() {
        require(accept('"'));
        StringBuilder contents = new StringBuilder();
        for (char c = next(); c != '"'; c = next()) {
            require(c >= ' ');
            contents.append(c == '\\' ? readEscape() : c);
        }
        return contents.toString();
    }

    private char readEscape() {
        char c = next();
        if (c == 'u') {
            return (char) HexFormat.fromHexDigits(new String(new char[] {next(), next(), next(), next()}));
        }
        int index = "\"\\/bfnrt".indexOf(c);
        require(index >= 0);
        return "\"\\/\b\f\n\r\t".charAt(index);
    }

    private char next() {
        require(position < text.length());
        return text.charAt(position++);
    }

    private boolean accept(char token) {
        skipWhitespace();
        boolean found = position < text.length() && text.charAt(position) == token;
        if (found) {
            position++;
        }
        return found;
    }

    private void skipWhitespace() {
        while (position < text.length() && " \t\r\n".indexOf(text.charAt(position)) >= 0) {
            position++;
        }
    }

    private void require(boolean condition) {
        if (!condition) {
            throw new IllegalArgumentException("invalid JSON at offset " + position);
        }
    }
}
