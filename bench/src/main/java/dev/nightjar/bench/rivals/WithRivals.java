/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import dev.nightjar.bench.scenario.Scenario;
import java.util.List;

/** A scenario that also runs other products. It runs only when named, because they have to be built first. */
public interface WithRivals extends Scenario {
    /** Returns this scenario with these products. */
    Scenario with(List<Rival> rivals);

    @Override
    default boolean localOnly() {
        return true;
    }

    @Override
    default boolean sideBySide() {
        return true;
    }

    @Override
    default boolean onlyWhenNamed() {
        return true;
    }
}
