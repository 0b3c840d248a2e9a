/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.history;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.history.KeyChange.Author;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LogFilterTest {
    private final List<String> notices = new ArrayList<>();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        10.0.0.7               | 3 | 10.0.0.7:512              | true
        10.0.0.7               | 3 | 10.0.0.77:512             | false
        10.0.0.7:512           | 3 | 10.0.0.7:512              | true
        10.0.0.7               | 1 | 10.0.0.7:512              | false
        FE::1                  | 3 | [fe:0:0:0:0:0:0:1]:512    | true
        [00fe::1]              | 3 | [fe:0:0:0:0:0:0:1]:512    | true
        ::1                    | 3 | local                     | false
        ann                    | 3 | local                     | false
        -00000000000000a       | 4 | fffffffffffffff6          | true
        lease 000000000000000a | 4 | 000000000000000a          | true
        """)
    void author_is_a_name_or_a_host(String option, int kind, String name, boolean matches) {
        KeyChange entry = new KeyChange(2, 1, new Author(kind, name), ByteString.EMPTY, 1);

        assertThat(new LogFilter(option, null, notices::add).accept(entry)).isEqualTo(matches);
    }

    @Test
    void missing_times_are_reported_once_even_if_the_author_does_not_match() {
        LogFilter filter = new LogFilter("ann", null, notices::add);

        assertThat(filter.accept(new KeyChange(7, 0, new Author(Author.UNKNOWN, ""), ByteString.EMPTY, 1)))
                .isFalse();
        assertThat(filter.accept(new KeyChange(6, 0, new Author(Author.UNKNOWN, ""), ByteString.EMPTY, 1)))
                .isFalse();
        assertThat(notices).singleElement().asString().contains("revision 7 and earlier ones have no time");
    }
}
