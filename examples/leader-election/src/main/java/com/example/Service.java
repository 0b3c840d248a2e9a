package com.example;

import dev.nightjar.Event;
import dev.nightjar.LocalCache;
import dev.nightjar.Subscription;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import java.io.IOException;
import java.util.List;

/** One instance of a service. The arguments are its name and the endpoints. Runs until its input ends. */
public final class Service implements LeaderElection.Listener, LocalCache.Listener {
    private volatile String role = "follower";

    public static void main(String[] args) throws IOException {
        Service service = new Service();
        try (NightjarClient client = NightjarClient.connect(args[1]);
                LocalCache config = client.store().cache(Subscription.prefix("config/"));
                var candidate = new LeaderElection(client.store(), "election").join(args[0], service)) {
            client.addStateListener(
                    state -> System.out.println(state + client.endpoint().map(uri -> " to " + uri).orElse("")));
            config.addListener(service);
            System.in.readAllBytes();
        }
    }

    @Override
    public void onChange(LocalCache.Snapshot config, List<Event> events) {
        config.get("config/color").ifPresent(color -> System.out.println("color is " + color.value() + " (" + role + ")"));
    }

    @Override
    public void onElected(Leadership leadership) {
        role = "leader";
        System.out.println("elected, with fencing token " + leadership.token());
    }

    @Override
    public void onRevoked() {
        role = "follower";
        System.out.println("no longer the leader");
    }
}
