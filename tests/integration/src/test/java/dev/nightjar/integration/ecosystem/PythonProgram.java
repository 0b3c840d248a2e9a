/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import dev.nightjar.integration.support.driver.ToolCache;
import java.nio.file.Path;
import java.util.Map;

/**
 * A directory of Python scripts in {@code tests/integration/clients}, with the packages that its {@code requirements.txt} pins.
 *
 * @param directory the working directory for the scripts
 * @param environment the variables with which {@code python3} finds the packages
 */
public record PythonProgram(Path directory, Map<String, String> environment) {
    /** Installs the packages of {@code tests/integration/clients/NAME}, unless they are cached. */
    public static PythonProgram install(String name) {
        Path directory = ToolCache.clients().resolve(name);
        Path packages = ToolCache.pythonPackages(name);
        return new PythonProgram(directory, Map.of("PYTHONPATH", packages.toString(), "PYTHONDONTWRITEBYTECODE", "1"));
    }
}
