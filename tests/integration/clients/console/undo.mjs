/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Runs the undo command of the Log view. The script's argument after the server is the `nightjar` command. */

import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';

/** Runs the command that the open row shows, with a password as its input and further environment variables. */
export async function undo(page, { password = '', variables } = {}) {
  const command = await page.locator('.command').textContent();
  const PATH = path.dirname(process.argv[3]) + path.delimiter + process.env.PATH;
  const env = { ...process.env, PATH, ETCDCTL_DIAL_TIMEOUT: '60s', ETCDCTL_COMMAND_TIMEOUT: '60s', ...variables };
  const running = promisify(execFile)('bash', ['-c', command.replace(' revert ', ' revert --yes ')], { env });
  running.child.stdin.end(`${password}\n`);
  await running;
}
