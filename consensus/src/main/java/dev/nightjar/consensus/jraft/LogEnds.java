/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.google.protobuf.Message;
import dev.nightjar.consensus.MemberId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** How far the logs of other members go, as their responses to appends and heartbeats show. Any thread. */
final class LogEnds {
    private final Map<MemberId, Long> ends = new ConcurrentHashMap<>();

    /** Notes what an answer says of it, if it does. */
    void heard(MemberId member, Message request, Message answer) {
        if (request instanceof AppendEntriesRequest append
                && answer instanceof AppendEntriesResponse response
                && response.getSuccess()) {
            long end = append.getEntriesCount() > 0
                    ? append.getPrevLogIndex() + append.getEntriesCount()
                    : response.getLastLogIndex();
            if (end > 0) {
                ends.put(member, end);
            }
        }
    }

    /** The last index of a member's log, 0 if it has not said. */
    long of(MemberId member) {
        return ends.getOrDefault(member, 0L);
    }
}
