package com.example;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.spring.ElectionCandidate;
import dev.nightjar.spring.LeaderElectedEvent;
import dev.nightjar.spring.LeaderRevokedEvent;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Issues one invoice number each second, on whichever instance is the leader. */
@Component
class InvoiceJob {
    private static final Logger LOG = LoggerFactory.getLogger(InvoiceJob.class);

    private final ElectionCandidate candidate;
    private final Store store;

    InvoiceJob(ElectionCandidate candidate, Store store) {
        this.candidate = candidate;
        this.store = store;
    }

    @Scheduled(fixedDelay = 1000)
    void run() {
        try {
            candidate.leadership().ifPresent(this::issueInvoice);
        } catch (UnavailableException e) {
            LOG.warn("the store is unavailable: {}", e.getMessage());
        }
    }

    private void issueInvoice(Leadership term) {
        long next = store.get("invoice").map(last -> Long.parseLong(last.value().toString())).orElse(0L) + 1;
        // The guard rejects the write if another instance has become the leader meanwhile.
        if (store.txn(Op.when(term.guard()).then(Op.put("invoice", Long.toString(next)))).succeeded()) {
            LOG.info("invoice {}", next);
        }
    }

    @EventListener
    void onElected(LeaderElectedEvent event) {
        LOG.info("elected with the fencing token {}", event.token());
    }

    @EventListener
    void onRevoked(LeaderRevokedEvent event) {
        LOG.info("no longer the leader");
    }
}
