/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.server.config.CommandLine;
import dev.nightjar.server.metrics.MemoryFigures;
import dev.nightjar.server.node.Node;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** What {@code /debug/vars} tells of the process and of the member's place in its log. Stateless. */
final class NodeVariables {
    private static final String PROGRAM = "dev.nightjar.launcher.";

    private NodeVariables() {}

    static Map<String, Object> of(Node node) {
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("cmdline", commandLine());
        all.put("file_descriptor_limit", DescriptorLimit.get());
        all.put("memstats", MemoryFigures.all());
        all.put("raft.status", log(node));
        return all;
    }

    /** What another program that has the server inside was started with is no business of ours. */
    private static List<String> commandLine() {
        List<String> words = List.of(System.getProperty("sun.java.command", "").split(" ", -1));
        return words.getFirst().contains(PROGRAM) ? CommandLine.redactSecrets(words) : List.of();
    }

    private static Map<String, Object> log(Node node) {
        ConsensusStatus status = node.status();
        Map<String, Object> log = new LinkedHashMap<>();
        log.put("id", node.identity().memberId().toString());
        log.put("term", status.term());
        log.put("commit", status.committedIndex());
        log.put("lead", status.leader() == null ? "0" : status.leader().toString());
        log.put("raftState", status.leading() ? "StateLeader" : "StateFollower");
        log.put("applied", status.appliedIndex());
        return log;
    }
}
