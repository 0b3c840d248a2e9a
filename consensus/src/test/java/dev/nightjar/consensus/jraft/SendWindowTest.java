/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.option.RaftOptions;
import org.junit.jupiter.api.Test;

final class SendWindowTest {
    private final RaftOptions engine = new RaftOptions();
    private final SendWindow window = new SendWindow(engine, 16 << 20);

    private int messagesAfter(int bytes) {
        window.sending(bytes);
        return engine.getMaxReplicatorInflightMsgs();
    }

    @Test
    void the_largest_message_so_far_says_how_many_may_be_under_way() {
        assertThat(messagesAfter(0)).isEqualTo(SendWindow.MOST_MESSAGES);
        assertThat(messagesAfter(1 << 20)).isEqualTo(8);
        assertThat(messagesAfter(100)).isEqualTo(8);
        assertThat(messagesAfter(100 << 20)).isEqualTo(SendWindow.FEWEST_MESSAGES);
    }
}
