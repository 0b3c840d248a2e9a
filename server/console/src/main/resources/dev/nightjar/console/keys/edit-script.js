/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Finds the fewest removals and additions that turn one list of lines into another. */

/**
 * Returns the runs of kept, removed and added lines, in order.
 *
 * This is Myers' algorithm. After n edits, `paths[i]` is the path with i additions and n - i removals that has consumed the
 * most lines. A path is its last edit, followed by all lines that match after it.
 *
 * @param {string[]} before
 * @param {string[]} after
 * @param {number} maxEdits if more lines change, the result replaces all lines
 * @returns {{kind: 'kept' | 'removed' | 'added', lines: string[]}[]}
 */
export function editScript(before, after, maxEdits) {
  const advance = (previous, kind, start, afterStart) => {
    let kept = 0;
    while (start + kept < before.length && before[start + kept] === after[afterStart + kept]) {
      kept++;
    }
    return { previous, kind, start, end: start + kept, afterEnd: afterStart + kept };
  };
  const longerOf = (toRemove, toAdd) => (!toAdd || (toRemove && toRemove.end >= toAdd.end)
    ? advance(toRemove, 'removed', toRemove.end + 1, toRemove.afterEnd)
    : advance(toAdd, 'added', toAdd.end, toAdd.afterEnd + 1));

  let paths = [advance(null, null, 0, 0)];
  for (let edits = 0; edits <= maxEdits; edits++) {
    const complete = paths.find((path) => path.end === before.length && path.afterEnd === after.length);
    if (complete) {
      return runsOf(complete, before, after);
    }
    paths = Array.from({ length: paths.length + 1 }, (_, i) => longerOf(paths[i], paths[i - 1]));
  }
  return [{ kind: 'removed', lines: before }, { kind: 'added', lines: after }];
}

function runsOf(complete, before, after) {
  const runs = [];
  const prepend = (kind, lines) => {
    if (runs[0]?.kind === kind) {
      runs[0].lines = lines.concat(runs[0].lines);
    } else if (lines.length > 0) {
      runs.unshift({ kind, lines });
    }
  };
  for (let path = complete; path; path = path.previous) {
    const { previous, kind, start, end } = path;
    prepend('kept', before.slice(start, end));
    if (previous) {
      prepend(kind, [kind === 'removed' ? before[previous.end] : after[previous.afterEnd]]);
    }
  }
  return runs;
}
