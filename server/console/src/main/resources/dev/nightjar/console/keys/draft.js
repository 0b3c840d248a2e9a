/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Asks before a navigation discards the unsaved changes of the editor. */

/** Returns whether the open editor, if any, may be removed. Asks the user if it has unsaved changes. */
export function confirmDiscard() {
  return !hasDraft() || confirm('Discard your unsaved changes?');
}

function hasDraft() {
  return document.querySelector('key-editor')?.isDirty;
}

/** The destination that the user has just agreed to. */
let confirmedUrl;

addEventListener('beforeunload', (event) => hasDraft() && event.preventDefault());

window.navigation?.addEventListener('navigate', (event) => {
  if (event.hashChange && event.cancelable) {
    if (confirmDiscard()) {
      confirmedUrl = event.destination.url;
    } else {
      event.preventDefault();
    }
  }
});

// Older browsers lack the Navigation API, and none lets a page cancel Back twice in a row. Such a navigation is reversed
// afterwards. This listener is added before those of the views, so it can hide the event from them.
addEventListener('hashchange', (event) => {
  if (event.newURL !== confirmedUrl && !confirmDiscard()) {
    event.stopImmediatePropagation();
    history.pushState(null, '', event.oldURL);
  }
  confirmedUrl = undefined;
});
