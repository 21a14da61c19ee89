// Takes one change back out of a text that the reader may have edited since.

/** Returns the pairs of indexes of the lines that two texts share, and a pair at each end. @param {string[]} one @param {string[]} other */
function sharedLines(one, other) {
  const common = Array.from({ length: one.length + 1 }, () => new Uint16Array(other.length + 1));
  for (let i = one.length - 1; i >= 0; i--) {
    for (let j = other.length - 1; j >= 0; j--) {
      common[i][j] = one[i] === other[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
    }
  }
  const pairs = [[-1, -1]];
  for (let i = 0, j = 0; i < one.length && j < other.length;) {
    if (one[i] === other[j]) pairs.push([i++, j++]);
    else if (common[i + 1][j] >= common[i][j + 1]) i++;
    else j++;
  }
  return [...pairs, [one.length, other.length]];
}

/** Returns the indexes at which some lines occur in order, if all do. @param {string[]} part @param {string[]} lines */
function indexesOf(part, lines) {
  const indexes = sharedLines(part, lines).slice(1, -1).map(([, index]) => index);
  return indexes.length === part.length ? indexes : undefined;
}

/** Returns whether the reader has put a line into a block that other lines open. @param {string[]} lines @param {number[]} others */
function hasLineInside(lines, others) {
  const depth = Math.min(...others.map((index) => lines[index].search(/\S/)).filter((each) => each >= 0));
  return lines.some((line, index) => index > others[0] && !others.includes(index) && line.search(/\S/) > depth);
}

/**
 * Returns a text without a change, or nothing if the reader has rewritten the lines of that change.
 * @param {{ from: string, to: string }} change
 * @param {string} text
 */
export function revert({ from, to }, text) {
  const [before, after, lines] = [from, to, text].map((each) => each.split("\n"));
  const unchanged = sharedLines(after, before);
  const kept = sharedLines(after, lines);
  const result = [...lines];
  for (let i = unchanged.length - 1; i > 0; i--) {
    const [[above, aboveBefore], [below, belowBefore]] = unchanged.slice(i - 1);
    const added = after.slice(above + 1, below);
    const removed = before.slice(aboveBefore + 1, belowBefore);
    if (!added.length && !removed.length) continue;
    // The change is now between the nearest lines that the reader has left alone.
    const [top, start] = kept.findLast(([index]) => index <= above) ?? [];
    const [bottom, end] = kept.find(([index]) => index >= below) ?? [];
    const gap = lines.slice(start + 1, end);
    const found = indexesOf(added, gap);
    if (!added.length) {
      if (indexesOf(removed, gap)) continue;
      if (top !== above && bottom !== below) return undefined;
      result.splice(top === above ? start + 1 : end, 0, ...removed);
    } else if (found) {
      if (added.length > removed.length && hasLineInside(gap, found)) return undefined;
      for (const index of found.toReversed()) result.splice(start + 1 + index, 1);
      result.splice(start + 1 + found[0], 0, ...removed);
    } else {
      const rewrittenNeighbors = above - top + bottom - below;
      if (gap.filter((line) => !before.includes(line)).length > rewrittenNeighbors) return undefined;
    }
  }
  return result.join("\n");
}
