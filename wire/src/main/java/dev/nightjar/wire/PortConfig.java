/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import org.jspecify.annotations.Nullable;

/** What every connection of a port shares; immutable. */
public record PortConfig(
        MethodTable methods,
        HttpHandler http,
        WireLimits limits,
        WireObserver observer,
        @Nullable WireTls tls,
        PortTuning tuning,
        UnreadBytes unread,
        RequestBudget budget) {
    private static final AttributeKey<RequestBudget.Account> ACCOUNT =
            AttributeKey.valueOf(PortConfig.class, "account");

    /**
     * Returns a connection's account in the budget; call on its event loop. Before an evicted connection is closed, its
     * pipeline gets {@link RequestBudget#TOO_MANY_CALLS} as a user event.
     */
    public RequestBudget.Account account(Channel channel) {
        return Peers.shared(channel, ACCOUNT, () -> {
            RequestBudget.Account account = budget.open(channel.eventLoop(), Peers.remoteAddress(channel), () -> {
                channel.pipeline().fireUserEventTriggered(RequestBudget.TOO_MANY_CALLS);
                var _ = channel.close();
            });
            var _ = channel.closeFuture().addListener(closed -> account.close());
            return account;
        });
    }
}
