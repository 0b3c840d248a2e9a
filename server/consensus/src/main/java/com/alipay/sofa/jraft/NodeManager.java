/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft;

import com.alipay.sofa.jraft.util.Endpoint;
import org.jspecify.annotations.NullMarked;

/**
 * Replaces JRaft's global node registry, which leaks an entry for each group. Only JRaft's own RPC server, which is not
 * used, looks nodes up.
 */
@NullMarked
public final class NodeManager {
    private static final NodeManager INSTANCE = new NodeManager();

    private NodeManager() {}

    public static NodeManager getInstance() {
        return INSTANCE;
    }

    public boolean serverExists(Endpoint address) {
        return true;
    }

    public boolean add(Node node) {
        return true;
    }

    public boolean remove(Node node) {
        return true;
    }
}
