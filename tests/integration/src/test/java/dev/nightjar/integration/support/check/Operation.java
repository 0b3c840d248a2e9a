/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A write operation within a transaction. */
public sealed interface Operation {
    record Put(ByteString key, ByteString value) implements Operation {}

    /** Deletes all keys in a range. */
    record Delete(KeyRange range) implements Operation {}

    static Operation put(String key, String value) {
        return new Put(ByteString.copyFromUtf8(key), ByteString.copyFromUtf8(value));
    }

    static Operation delete(String key) {
        return new Delete(new KeyRange(ByteString.copyFromUtf8(key), ByteString.EMPTY));
    }

    /** Returns the effect of a put, or null if the model does not support its options. */
    static @Nullable List<Operation> of(PutRequest put) {
        boolean isPlain = put.getLease() == 0 && !put.getIgnoreValue() && !put.getIgnoreLease();
        return isPlain ? List.of(new Put(put.getKey(), put.getValue())) : null;
    }

    /** Returns the effect of a delete, which is empty if no key was deleted. */
    static List<Operation> of(DeleteRangeRequest delete, DeleteRangeResponse result) {
        KeyRange range = new KeyRange(delete.getKey(), delete.getRangeEnd());
        return result.getDeleted() == 0 ? List.of() : List.of(new Delete(range));
    }

    /** Returns the effect of the executed branch of a transaction, or null if it contains an unsupported put. */
    static @Nullable List<Operation> of(TxnRequest txn, TxnResponse result) {
        List<RequestOp> requests = result.getSucceeded() ? txn.getSuccessList() : txn.getFailureList();
        List<Operation> operations = new ArrayList<>();
        for (int i = 0; i < requests.size(); i++) {
            RequestOp request = requests.get(i);
            ResponseOp response = result.getResponses(i);
            List<Operation> effect = switch (request.getRequestCase()) {
                case REQUEST_PUT -> of(request.getRequestPut());
                case REQUEST_DELETE_RANGE -> of(request.getRequestDeleteRange(), response.getResponseDeleteRange());
                case REQUEST_TXN -> of(request.getRequestTxn(), response.getResponseTxn());
                case REQUEST_RANGE, REQUEST_NOT_SET -> List.of();
            };
            if (effect == null) {
                return null;
            }
            operations.addAll(effect);
        }
        return operations;
    }
}
