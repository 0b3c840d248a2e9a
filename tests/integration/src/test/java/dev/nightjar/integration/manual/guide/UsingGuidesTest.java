/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual.guide;

import static dev.nightjar.integration.manual.guide.Block.block;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows the tutorial and the guides in {@code docs/using}. */
@Tag("operations")
class UsingGuidesTest {
    @AutoClose
    private final Machine machine = Machine.create();

    @Test
    void tutorial_prints_what_it_says() {
        Job server = machine.start(block("getting-started", "./nightjar")).awaitReady();
        machine.run(block("getting-started", "put config/color blue"));
        server.stop();
        server = machine.start(block("getting-started", "--listen-client-urls")).awaitReady();
        machine.export("ETCDCTL_ENDPOINTS", machine.address("localhost:2479"));
        machine.run(block("getting-started", "put greeting hi"));

        Job watch = machine.start(block("getting-started", "ctl watch"));
        machine.await(
                new Block("test", "curl -sf localhost:2479/metrics | grep '^etcd_debugging_mvcc_watcher_total 1'"));
        machine.run(block("getting-started", "put config/color red"));
        watch.awaitOutput("PUT\nconfig/color\nred\nDELETE\nconfig/size\n").stop();
        machine.start(block("getting-started", "ctl subscribe"))
                .awaitOutput("config/color\nred\nSYNCED 7")
                .stop();

        Block transaction = block("getting-started", "ctl txn");
        assertThat(machine.run(transaction)).startsWith("SUCCESS");
        assertThat(machine.run(transaction)).startsWith("FAILURE").endsWith("config/color\nyellow\n");
        machine.run(block("getting-started", "ctl revert"), "y");
        assertThat(machine.run("./nightjar ctl get greeting")).isEqualTo("greeting\nhi\n");
        assertThat(machine.run(block("getting-started", "lease grant"))).endsWith("keepalived with TTL(15)\n");
        machine.run(block("getting-started", "ctl compaction"));
        server.stop();

        machine.unset("ETCDCTL_ENDPOINTS");
        Job cluster = machine.start(block("getting-started", "dev-cluster")).awaitOutput("Try:");
        assertThat(cluster.output()).contains("Started 3 members");
        String[] endpoints = Job.find("Endpoints: +(\\S+)", cluster.output())
                .replace("http://", "")
                .split(",", -1);
        machine.bind("localhost:2379", endpoints[0]);
        machine.bind("localhost:22379", endpoints[1]);
        machine.bind("localhost:32379", endpoints[2]);
        assertThat(machine.run(block("getting-started", "endpoint status"))).endsWith("OK\ngreeting\nhello\n");
    }

    @Test
    void subscriptions_and_hooks_print_what_the_guides_show() {
        machine.start(block("using/console", "--cors")).awaitReady();
        List<Block> subscribe = block("using/subscriptions", "RESET INITIAL").commands();
        List<Block> hook = block("using/hooks", "--state-file").commands();
        assertThat(hook.getFirst().text()).isEqualTo(subscribe.getFirst().text());
        machine.run(subscribe.getFirst());

        machine.start(block("using/subscriptions", "event: reset")).awaitShownOutput();
        Job subscriber = machine.start(subscribe.getLast()).awaitOutput("SYNCED");
        Job program = machine.start(hook.getLast()).awaitOutput("synced");
        try (ApiClient client = machine.client()) {
            client.put("app/color", "green");
            client.put("services/web/config", "matched");
        }
        subscriber.awaitShownOutput();
        program.awaitShownOutput();

        for (Block pattern : block("using/subscriptions", "--match").commands()) {
            machine.start(pattern).awaitOutput("matched");
        }
        machine.start(block("using/hooks", "--into")).awaitOutput("systemctl reload app");
        assertThat(machine.run("cat /etc/app/color")).isEqualTo("green");
    }

    @Test
    void mistake_is_undone_from_the_history_and_from_a_backup() {
        machine.export("ETCD_BACKUP_URL", machine.localize("s3://backups/prod"));
        machine.export("ETCD_BACKUP_INTERVAL", "1s");
        machine.start(block("using/undo", "--auto-compaction-retention")).awaitReady();
        machine.unset("ETCD_BACKUP_URL");
        machine.unset("ETCD_BACKUP_INTERVAL");
        machine.awaitBackup("s3://backups/prod", 1);
        try (ApiClient client = machine.client()) {
            Accounts.addUser(client, "deploy", Accounts.ROOT);
            ApiClient root = Accounts.enable(client);
            List.of("other", "/config/db/user", "/config/db/url").forEach(key -> root.put(key, "good"));
        }
        String mistake = "ETCDCTL_USER=deploy:deploy nightjar ctl del --prefix /config/db/";
        String values = "nightjar ctl get --prefix /config/ --print-value-only";
        machine.run(mistake);
        machine.export("ETCDCTL_USER", "root:root");

        Block log = block("using/undo", "ctl log");
        String changes = machine.run(log.script());
        assertThat(Job.comparable(changes)).startsWith(Job.comparable(log.shownOutput()));
        String example = Job.find("5 +(\\S+)", log.shownOutput());
        String time = Job.find("5 +(\\S+)", changes);
        assertThat(machine.run(block("using/undo", "ctl get").with(example, time)))
                .contains("/config/db/url\ngood\n");
        machine.run(block("using/undo", "--to 2026").with(example, time), "y");
        assertThat(machine.run(values)).isEqualTo("good\ngood\n");

        machine.run(mistake + " && nightjar ctl compaction 7");
        machine.awaitBackup("s3://backups/prod", 7);
        assertThat(machine.run(block("using/undo", "backup log"))).contains(time);
        machine.start(block("using/undo", "backup restore").with(example, time)).awaitReady();
        machine.run(block("using/undo", "--from-endpoints").with("--from-", "--from-user=root:root --from-"), "y");
        assertThat(machine.run(values)).isEqualTo("good\ngood\n");
    }

    @Test
    void prefix_is_exported_and_imported() {
        List<Block> compaction = block("using/revisions", "ctl compaction").commands();
        machine.start(compaction.get(1)).awaitReady();
        try (ApiClient client = machine.client()) {
            List.of("other", "other", "tenant-a/key", "app/color", "app/hosts", "app/logo")
                    .forEach(key -> client.put(key, "green"));
            machine.run(block("using/export-import", "export app/ > app.yaml"));
            client.put("app/color", "blue");
            client.put("app/tmp", "1");
        }
        machine.run(block("using/export-import", "--dry-run"));
        machine.run(block("using/export-import", "import app.yaml --delete"), "y");
        machine.run(block("using/export-import", "--to-prefix"));
        assertThat(machine.run("nightjar ctl get staging/color")).isEqualTo("staging/color\ngreen\n");
        machine.run(compaction.getFirst());

        machine.bind("old:2379", machine.address("localhost:2379"));
        machine.bind("localhost:2379", machine.address("new:2379"));
        machine.bind("localhost:2380", machine.address("new:2380"));
        machine.export("ETCD_DATA_DIR", "new");
        machine.start(compaction.get(2)).awaitReady();
        machine.run(block("using/export-import", "tenant-a/"));
        assertThat(machine.run("nightjar ctl get --prefix ''")).isEqualTo("tenant-a/key\ngreen\n");
    }
}
