/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnixDomainSocketAddress;
import org.junit.jupiter.api.Test;

class StampTest {
    private static String stored(Author author) {
        var message = Stamp.decode(new Stamp(1, author).encode()).author().toMessage();
        assertThat(Author.fromMessage(message)).isEqualTo(author);
        return message.getKind() + " " + message.getName();
    }

    @Test
    void every_kind_of_author_is_stored() {
        assertThat(stored(Author.ETCD)).isEqualTo("STANDBY etcd");
        assertThat(stored(Author.user("alice"))).isEqualTo("USER alice");
        assertThat(stored(Author.certificate("api"))).isEqualTo("CERTIFICATE api");
        assertThat(stored(Author.lease(0x2a))).isEqualTo("LEASE 000000000000002a");
        assertThat(stored(Author.address(new InetSocketAddress("10.0.0.7", 65535))))
                .isEqualTo("ADDRESS 10.0.0.7:65535");
        assertThat(stored(Author.address(new InetSocketAddress(InetAddress.ofLiteral("::1"), 1))))
                .isEqualTo("ADDRESS [0:0:0:0:0:0:0:1]:1");
        assertThat(stored(Author.address(UnixDomainSocketAddress.of("socket")))).isEqualTo("ADDRESS local");
    }

    @Test
    void long_name_is_cut_between_characters() {
        assertThat(stored(Author.user("a" + "ä".repeat(200)))).isEqualTo("USER a" + "ä".repeat(119));
    }

    @Test
    void stamp_of_an_anonymous_client_takes_13_bytes() {
        Stamp stamp = new Stamp(Stamp.MAX_MILLIS, Author.address(new InetSocketAddress("10.0.0.7", 1)));

        assertThat(stamp.encode()).hasSize(13);
        assertThat(Stamp.decode(stamp.encode())).isEqualTo(stamp);
    }
}
