/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * End-to-end tests of ctl. The scripts in {@code src/test/resources/scripts} specify each command's requests, responses
 * and output. {@link dev.nightjar.ctl.ScriptTest} runs them against ctl, and {@link dev.nightjar.ctl.EtcdctlScriptTest}
 * validates them against etcdctl. Start with {@link dev.nightjar.ctl.Script}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl;
