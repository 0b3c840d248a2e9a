/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HelpTest {
    private final CtlHarness ctl = new CtlHarness();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        help                     | Usage: nightjar ctl [OPTION...] COMMAND  | move-leader
        help put                 | Usage: nightjar ctl put [OPTION...] KEY  | --prev-kv
        --hex help lease grant   | Usage: nightjar ctl lease grant          | global options
        lease                    | Usage: nightjar ctl lease                | timetolive
        help snapshot            | Usage: nightjar ctl snapshot             | nightjar snapshot restore
        help export              | Usage: nightjar ctl export               | lease
        import --help            | Usage: nightjar ctl import               | lease
        completion --help        | Usage: nightjar ctl completion           | .bashrc
        --version                | nightjar ctl version:                    | API version: 3.7
        """)
    void help_and_version_go_to_stdout(String line, String start, String excerpt) {
        assertThat(run(line)).isZero();
        assertThat(ctl.out.text()).startsWith(start).contains(excerpt);
        assertThat(ctl.err.text()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        pt a b                          | Did you mean 'put'?
        delete a                        | Did you mean 'del'?
        gte lock                        | Did you mean 'get'?
        lease grnt 5                    | Did you mean 'grant'?
        help member lsit                | Did you mean 'list'?
        get a --prefx                   | Did you mean '--prefix'?
        --endpoint=h:1 get a            | Did you mean '--endpoints'?
        user add a --no-pasword         | Did you mean '--no-password'?
        snapshot status f               | Use 'nightjar snapshot status'
        snapshot restore f --data-dir d | Use 'nightjar snapshot restore'
        defrag --data-dir=d             | Only a running server
        make-mirror --prefix lock h:1   | Use a standby ('nightjar --standby-of=URL') or 'etcdctl make-mirror'.
        make-mirror --help              | Use a standby
        -h make-mirror                  | Use a standby
        --hex check perf --load=s -w    | Use 'etcdctl check perf' or 'etcdctl check datascale'.
        help check datascale            | Use 'etcdctl check perf'
        """)
    void usage_error_has_a_hint(String line, String hint) {
        assertThat(run(line)).isEqualTo(1);
        assertThat(ctl.err.text().lines()).hasSize(3).element(1).asString().startsWith(hint);
        assertThat(ctl.out.text()).isEmpty();
    }

    @Test
    void value_of_an_unknown_flag_is_not_printed() {
        assertThat(run("get a --pasword=secret")).isEqualTo(1);
        assertThat(ctl.err.text())
                .startsWith("Error: unknown flag: --pasword\n")
                .doesNotContain("secret");
    }

    private int run(String line) {
        return ctl.run(InputStream.nullInputStream(), line.split(" "));
    }
}
