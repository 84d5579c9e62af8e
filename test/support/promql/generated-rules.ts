// Random rules that read each other in both directions, write the same series, and sometimes fail. Their input is
// `load`, whose values are small integers, so that sums do not depend on the order of series.
export const loadSeries = Array.from({ length: 120 }, (_, i) => ({
  __name__: 'load',
  pod: `p${i}`,
  team: `t${i % 2}`,
  zone: `z${i % 3}`,
}))

/**
 * Rules as in a file.
 * @param more further expressions to choose from.
 * @param hasConflicts whether rules may write the same series.
 */
export function generatedRules(rng, { prefix = 'r', more = [], hasConflicts = true } = {}) {
  const pick = (list) => list[rng.below(list.length)]
  const length = 14
  const other = () => `${prefix}${rng.below(length)}`
  const source = () => (rng.chance(0.5) ? other() : pick(['load', 'load{pod=~"p."}', 'load{zone="z1"}']))
  const exprOf = () =>
    rng.chance(more.length / 12)
      ? pick(more)
      : pick([
          `sum by (zone) (${source()})`,
          `${source()} > ${rng.below(10)}`,
          `${other()} + 1 or vector(${rng.below(5)})`,
          `max by (team) (sum_over_time(${source()}[1h]))`,
          `load * on (zone) group_left max by (zone) (${source()})`,
          `count(label_replace(${source()}, "zone", "$1", "pod", "p(.).*")) by (zone)`,
          `absent(${other()})`,
          `sum({__name__=~"${prefix}[0-4]"})`,
          `count(ALERTS{alertname=~"${prefix}.*"})`,
          `sum(clamp_max(load, scalar(count(${source()}) or vector(1))))`,
          // Fails in the rounds in which both series are above the threshold
          'vector(1) + on () (load{pod=~"p[12]"} > 3)',
        ])
  return Array.from({ length }, (_, i) => {
    const name = hasConflicts && rng.chance(0.3) ? other() : `${prefix}${i}`
    const annotations = {
      seen: rng.chance(0.3) ? `{{ query "sum(${other()}) or vector(0)" | first | value }}` : '{{ $value }}',
    }
    return { ...(rng.chance(0.25) ? { alert: name, annotations } : { record: name }), expr: exprOf() }
  })
}
