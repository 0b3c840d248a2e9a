/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The color theme, which follows the system until the user switches it. `themechange` fires on the window. */

const STORAGE_KEY = 'nightjar.theme';
const systemIsDark = matchMedia('(prefers-color-scheme: dark)');

/** Switches between light and dark. Switching back to the system's theme follows the system again. */
export function toggleTheme() {
  const theme = document.documentElement.dataset.theme === 'dark' ? 'light' : 'dark';
  if (theme === systemTheme()) {
    localStorage.removeItem(STORAGE_KEY);
  } else {
    localStorage.setItem(STORAGE_KEY, theme);
  }
  applyTheme();
}

function systemTheme() {
  return systemIsDark.matches ? 'dark' : 'light';
}

function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem(STORAGE_KEY) ?? systemTheme();
  dispatchEvent(new Event('themechange'));
}

systemIsDark.addEventListener('change', applyTheme);
applyTheme();
