/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of a server whose simple tokens expire after a few idle seconds. */

import { browserTest, enableAuth, logIn } from './browser.mjs';

browserTest('an_unattended_watch_does_not_keep_its_login_alive', async (page) => {
  await enableAuth();
  await page.goto('#/watch');
  await logIn(page, 'root');
  await page.getByText('Live', { exact: true }).waitFor();
  await page.getByText('Your session has expired').waitFor();
});
