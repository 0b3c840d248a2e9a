/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.Subprocess;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.print.Formats;
import dev.nightjar.proto.mvccpb.Event;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The user's program, which runs once for each event of a watcher.
 *
 * @param command the program and its arguments; empty for none
 */
record WatchProgram(List<String> command) {

    /**
     * Runs the program for the events of whole revisions. The revision of their header is no position for the program,
     * because it also covers the events that the program has not seen yet.
     *
     * @throws CtlException if the program fails
     */
    void run(List<Event> events, Console console) {
        for (int i = 0; i < events.size() && !command.isEmpty(); i++) {
            long revision = events.get(i).getKv().getModRevision();
            boolean continues =
                    i + 1 < events.size() && events.get(i + 1).getKv().getModRevision() == revision;
            run(events.get(i), continues ? revision : revision + 1, console);
        }
    }

    private void run(Event event, long nextRevision, Console console) {
        long revision = event.getKv().getModRevision();
        Map<String, String> variables = Map.of(
                "ETCD_WATCH_REVISION", Long.toString(revision),
                "ETCD_WATCH_NEXT_REVISION", Long.toString(nextRevision),
                "ETCD_WATCH_EVENT_TYPE", Quoted.of(Formats.eventType(event)),
                "ETCD_WATCH_KEY", Quoted.of(event.getKv().getKey()),
                "ETCD_WATCH_VALUE", Quoted.of(event.getKv().getValue()));
        String error;
        try {
            int exit = Subprocess.run(command, variables, console);
            if (exit == 0) {
                return;
            }
            error = "exit status " + exit;
        } catch (IOException e) {
            error = String.valueOf(e.getMessage()).strip() + "; an event of revision " + revision + " was not handled";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            error = "interrupted";
        }
        String quoted = command.stream().map(Quoted::of).collect(Collectors.joining(" ", "[", "]"));
        console.notice("command " + quoted + " error (" + error + ")");
        throw new CtlException(ExitCode.ERROR, "");
    }
}
