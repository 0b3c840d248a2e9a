/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.util.ArrayList;
import java.util.List;

/** What a write may add to the state that members keep in memory; see {@link StateLimit}. */
public record StateGrowth(int leases, List<Put> puts) {
    public static final StateGrowth NONE = new StateGrowth(0, List.of());
    public static final StateGrowth LEASE = new StateGrowth(1, List.of());

    /** @param lease 0 for none */
    public record Put(ByteString key, long lease) {}

    public static StateGrowth of(ByteString key, long lease) {
        return new StateGrowth(0, List.of(new Put(key, lease)));
    }

    /** Returns the puts of all branches. */
    public static StateGrowth of(TxnRequest request) {
        List<Put> puts = new ArrayList<>();
        collect(request, puts);
        return new StateGrowth(0, puts);
    }

    private static void collect(TxnRequest request, List<Put> puts) {
        for (List<RequestOp> branch : List.of(request.getSuccessList(), request.getFailureList())) {
            for (RequestOp op : branch) {
                if (op.hasRequestPut()) {
                    puts.add(new Put(
                            op.getRequestPut().getKey(), op.getRequestPut().getLease()));
                } else if (op.hasRequestTxn()) {
                    collect(op.getRequestTxn(), puts);
                }
            }
        }
    }
}
