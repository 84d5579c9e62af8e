// How full a file system is, as `df` gives it: used / (used + available). The total size would be the wrong divisor,
// because it includes the blocks that are reserved for root.

/**
 * PromQL for the ratio, from the metrics of node_exporter. Some setups drop `node_filesystem_free_bytes`. They must
 * still see a full disk, so there the reserved blocks count as used.
 * @param matchers label matchers including their braces, or ''.
 */
export function diskFullness(matchers = ''): string {
  const bytes = (kind: string): string => `node_filesystem_${kind}_bytes${matchers}`
  const usable = `${bytes('size')} - ${bytes('free')} + ${bytes('avail')} or ${bytes('size')}`
  return `1 - ${bytes('avail')} / ((${usable}) > 0)`
}
