package com.example;

import dev.nightjar.Store;
import dev.nightjar.WatchListener;
import dev.nightjar.recipes.Partition;
import dev.nightjar.recipes.PartitionGroup;
import dev.nightjar.recipes.TypedMap;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Each instance looks after the open orders of its share of the customers. */
@RestController
public class Reminders {
    private final Set<Integer> owned = ConcurrentHashMap.newKeySet();
    private final TypedMap<Order> orders;
    private final PartitionGroup group;

    Reminders(Store store, TypedMap<Order> orders) {
        this.orders = orders;
        group = new PartitionGroup(store, "groups/reminders", 16);
    }

    @Bean
    WatchListener.Registration reminderMember() {
        String instance = ManagementFactory.getRuntimeMXBean().getName();
        return group.join(instance, new PartitionGroup.Listener() {
            @Override
            public void onAssigned(Partition partition) {
                owned.add(partition.index());
            }

            @Override
            public void onRevoked(Partition partition) {
                owned.remove(partition.index());
            }
        });
    }

    @GetMapping("/reminders")
    List<Order> due() {
        return orders.toMap().values().stream()
                .filter(order -> order.state() == Order.State.OPEN && owned.contains(group.partitionOf(order.customer())))
                .toList();
    }
}
