/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of a cluster that a standby has fenced. */

import assert from 'node:assert/strict';
import { browserTest } from './browser.mjs';

browserTest('every_view_says_not_to_disarm_the_fence', async (page) => {
  await page.goto('');
  await page.getByRole('navigation').waitFor();
  for (const link of await page.getByRole('navigation').getByRole('link').all()) {
    await link.click();
    await page.getByRole('alert').filter({ hasText: /A standby has fenced this cluster.*Do not disarm/ }).waitFor();
  }
  await page.goto('#/cluster');
  await page.getByRole('row').filter({ hasText: 'this member' }).waitFor();
  assert.doesNotMatch(await page.locator('body').innerText(), /differs|then disarm/);
});
