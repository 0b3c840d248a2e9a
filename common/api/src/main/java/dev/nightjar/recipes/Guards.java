/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Compare;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;

/** Applies the optional guards of a write. */
final class Guards {
    private Guards() {}

    /**
     * Runs a transaction if all guards hold, and returns its result.
     *
     * @throws FencedException otherwise
     */
    static Result.Txn txn(Store store, Op.Txn write, Compare... guards) {
        if (guards.length == 0) {
            return store.txn(write);
        }
        Result.Txn outer = store.txn(Op.when(guards).then(write));
        if (!outer.succeeded()) {
            throw new FencedException("the guard of the write no longer holds");
        }
        Result.Txn inner = (Result.Txn) outer.results().get(0);
        return new Result.Txn(outer.revision(), inner.succeeded(), inner.results());
    }
}
