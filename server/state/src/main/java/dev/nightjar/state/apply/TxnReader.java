/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import dev.nightjar.mvcc.ReadView;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.state.ApiError;
import java.util.function.Predicate;

/** Executes read-only transactions, which bypass the log and see one published revision. Thread-safe. */
public final class TxnReader {

    private TxnReader() {}

    /** Executes a transaction that has passed {@link RequestChecks} and is read-only. */
    public static Result read(StoreReader store, TxnRequest request, ResponseBudget budget) {
        try (ReadView view = store.view(0)) {
            long revision = view.revision();
            ViewSource source = new ViewSource(view);
            TxnPlan plan = new TxnPlan(source, _ -> true, revision, store.compactedRevision());
            ApiError error = plan.evaluate(request);
            if (error != null) {
                return new Result.Failed(error);
            }
            boolean succeeded = plan.nextSucceeded();
            TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(succeeded);
            TxnResponseBuilder builder = new TxnResponseBuilder(source, budget.newReservation(), revision);
            for (RequestOp op : succeeded ? request.getSuccessList() : request.getFailureList()) {
                builder.beginOperation();
                response.addResponses(
                        ResponseOp.newBuilder().setResponseRange(builder.range(op.getRequestRange(), revision)));
            }
            return builder.build(view::from, revision, response.build());
        } catch (RevisionCompactedException e) {
            return new Result.Failed(ApiError.COMPACTED);
        }
    }

    /** Reads queries without a revision at the view's revision. */
    private record ViewSource(ReadView view) implements TxnPlan.Source {
        @Override
        public RangeResult range(RangeQuery query) {
            return view.range(withRevision(query));
        }

        @Override
        public void forEach(RangeQuery query, Predicate<KvView> visitor) {
            view.forEach(withRevision(query), visitor);
        }

        private RangeQuery withRevision(RangeQuery query) {
            return query.revision() > 0 ? query : query.atRevision(view.revision());
        }
    }
}
