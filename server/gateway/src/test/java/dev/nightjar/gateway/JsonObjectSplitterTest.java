/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.StatusException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class JsonObjectSplitterTest {
    private static final int LIMIT_BYTES = 1000;
    private static final int LIMIT_VALUES = 100;

    private final JsonObjectSplitter splitter = new JsonObjectSplitter(LIMIT_BYTES, LIMIT_VALUES, Unpooled::buffer);

    private List<String> feed(String chunk) throws StatusException {
        splitter.add(Unpooled.copiedBuffer(chunk, StandardCharsets.UTF_8));
        List<String> complete = new ArrayList<>();
        for (ByteBuf object = splitter.next(); object != null; object = splitter.next()) {
            complete.add(object.toString(StandardCharsets.UTF_8));
        }
        return complete;
    }

    @Test
    void objects_are_split_with_or_without_whitespace() throws StatusException {
        assertThat(feed(" {\"a\":[1,{}]}{}\n\t{\"b\":2} ")).containsExactly("{\"a\":[1,{}]}", "{}", "{\"b\":2}");
        assertThat(splitter.bufferedBytes()).isZero();
    }

    @Test
    void brackets_and_quotes_inside_strings_are_ignored() throws StatusException {
        assertThat(feed("{\"}\":\"\\\"}{\\\\\"}{}")).containsExactly("{\"}\":\"\\\"}{\\\\\"}", "{}");
    }

    @Test
    void objects_can_arrive_byte_by_byte() throws StatusException {
        String text = "{\"k\\\"\":\"v\",\"l\":[{}]} {\"m\":\"\\\\\"}";
        List<String> complete = new ArrayList<>();
        for (int i = 0; i < text.length(); i++) {
            complete.addAll(feed(text.substring(i, i + 1)));
        }
        assertThat(complete).containsExactly("{\"k\\\"\":\"v\",\"l\":[{}]}", "{\"m\":\"\\\\\"}");
    }

    @Test
    void non_object_is_rejected_at_its_first_character() throws StatusException {
        assertThat(feed("{}")).containsExactly("{}");
        assertThatThrownBy(() -> feed(" x")).hasMessageContaining("invalid character 'x'");
    }

    @Test
    void object_size_and_value_count_are_limited() {
        assertThatThrownBy(() -> feed("{\"a\":\"" + "x".repeat(LIMIT_BYTES)))
                .hasMessageContaining("more than 1000 bytes");
        JsonObjectSplitter unlimited = new JsonObjectSplitter(Integer.MAX_VALUE, LIMIT_VALUES, Unpooled::buffer);
        String commas = ",".repeat(LIMIT_VALUES);
        unlimited.add(Unpooled.copiedBuffer("{\"a\":[" + commas + "]}", StandardCharsets.UTF_8));
        assertThatThrownBy(unlimited::next).hasMessageContaining("more than 100 values");
    }
}
